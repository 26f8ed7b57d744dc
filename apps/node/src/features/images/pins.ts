import { type Pins, splitPins } from "@flotilla/client/internal";
import {
  type Claim,
  claimsByName,
  isWeak,
  type ReferenceClaim,
  type ResourceKind,
} from "../../state/data/claims.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isDigest } from "./references.js";

/** The key of the pin that holds a canonical reference's digest. */
export const imagePin = (reference: string): string => `image:${reference}`;

/** The key of the pin that lists the architectures of a reference's image, for the scheduler. */
export const architecturesPin = (reference: string): string => `architectures:${reference}`;

/** The key of the pin that keeps a unit away from machines that cannot verify signatures. */
export const SIGNATURE_PIN = "signature:image";

/** The pin that keeps a unit off the machines that cannot run App Container images. */
export const ACI_PIN = "aci:image";

/** Returns the digests that a unit file pins, by canonical reference. */
export function pinnedImages(content: string): Map<string, string> {
  return imagesIn(splitPins(content).pins);
}

/** Returns the digests among some pins, by canonical reference. */
export function imagesIn(pins: Pins): Map<string, string> {
  const prefix = imagePin("");
  return new Map(
    Object.entries(pins)
      .filter(([key, digest]) => key.startsWith(prefix) && isDigest(digest))
      .map(([key, digest]) => [key.slice(prefix.length), digest]),
  );
}

/** Returns the units that use each digest. A rollout's record counts for both of its versions. */
export function imageUsers(
  view: Pick<ClusterView, "units" | "rollouts">,
): Map<string, Set<string>> {
  const users = new Map<string, Set<string>>();
  // The replicas of a service have the same file.
  const digestsByFile = new Map<string, string[]>();
  const add = (unit: string, content: string): void => {
    const digests = digestsByFile.get(content) ?? [...pinnedImages(content).values()];
    digestsByFile.set(content, digests);
    for (const digest of digests) {
      users.getOrInsert(digest, new Set()).add(unit);
    }
  };
  for (const [name, { value }] of view.units) add(name, value.content);
  for (const [name, { value }] of view.rollouts) {
    // The record of a template that was never submitted outlasts its instances.
    if (!view.units.has(name) && !value.units.some((unit) => view.units.has(unit))) continue;
    for (const content of Object.values(value.contents)) add(name, content);
  }
  return users;
}

/** Returns the claims of units and their rollouts on images. */
export function imageClaims(view: ClusterView, kind: ResourceKind): ReferenceClaim[] {
  if (kind !== "image") return [];
  const hint =
    "destroy those units first; the version before a unit's last deployment is kept for rollback";
  return [...imageUsers(view)].flatMap(([digest, users]) =>
    [...users].map(
      (what): ReferenceClaim => ({ type: "unit", what, hint, resources: [`image:${digest}`] }),
    ),
  );
}

/** Returns the claims that keep images whatever happens, by digest. Old revisions have none. */
export function neededImages(view: ClusterView): Map<string, Claim[]> {
  const needed = new Map<string, Claim[]>();
  for (const [digest, all] of claimsByName(view, "image")) {
    const claims = all.filter((claim) => !isWeak(claim));
    if (claims.length > 0) needed.set(digest, claims);
  }
  return needed;
}

/** Returns the images of the revisions that `flotilla rollback --to` and `compose rollback` offer. */
export function historicImages(view: ClusterView): Set<string> {
  const { rollouts, units } = view;
  const retained = claimsByName(view, "image").keys();
  const revisions = [...rollouts].flatMap(([name, { value }]) =>
    [name, ...value.units].some((unit) => units.has(unit)) ? (value.history ?? []) : [],
  );
  const pinned = revisions.flatMap(({ content }) => [...pinnedImages(content).values()]);
  return new Set([...pinned, ...retained]);
}
