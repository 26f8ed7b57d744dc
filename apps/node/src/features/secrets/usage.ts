import type { SecretKind } from "@flotilla/client";
import { type Pins, splitPins } from "@flotilla/client/internal";
import type { ReferenceClaim, Resource, ResourceKind } from "../../state/data/claims.js";
import type { Records } from "../../state/records.js";
import { isActive } from "../../state/rollouts/rollout-history.js";
import type { ClusterView, Versioned } from "../../state/view/cluster-view.js";

/** The metadata of a secret or config file. */
export type SecretRecord = Records["secret"];

/** The name of a secret or config file in a unit's pins: `secret:db-password`. */
export function referenceOf(kind: SecretKind, name: string): string {
  return `${kind}:${name}`;
}

/** Identifies one value: `secret:db-password/3-9f2c1a7e`. */
export function valueId(reference: string, version: string): string {
  return `${reference}/${version}`;
}

/** The metadata for a reference. */
export function recordOf(
  view: ClusterView,
  reference: string,
): Versioned<SecretRecord> | undefined {
  const [kind, name = ""] = reference.split(":");
  return kind === "secret" || kind === "config" ? view.records[kind].get(name) : undefined;
}

/** The newest version of a reference; undefined if it does not exist. */
export function currentVersion(view: ClusterView, reference: string): string | undefined {
  return recordOf(view, reference)?.value.versions.at(-1);
}

/** The pins of a stored unit file that name secrets and config files. */
export function secretPins(content: string): Pins {
  const all = Object.entries(splitPins(content).pins);
  return Object.fromEntries(all.filter(([reference]) => /^(secret|config):/.test(reference)));
}

/** The values that a stored unit file needs. */
export function valueIdsOf(content: string): string[] {
  return Object.entries(secretPins(content)).map(([name, version]) => valueId(name, version));
}

/** One use of a version by a unit, a rollout in progress, or a possible rollback. */
export interface Use {
  readonly by: "unit" | "rollout" | "rollback";
  readonly name: string;
  readonly version: string;
}

/** All uses in the cluster, by reference. */
export function usesOf(view: Pick<ClusterView, "units" | "rollouts">): Map<string, Use[]> {
  const uses = new Map<string, Use[]>();
  const add = (by: Use["by"], name: string, content: string): void => {
    for (const [reference, version] of Object.entries(secretPins(content))) {
      uses.getOrInsert(reference, []).push({ by, name, version });
    }
  };
  for (const [name, { value }] of view.units) add("unit", name, value.content);
  for (const [name, { value }] of view.rollouts) {
    const hasFile = (unit: string): boolean => view.units.get(unit)?.value.hash === value.hash;
    if (value.phase === "reverted" && !value.units.some(hasFile)) continue;
    // Machines keep the file that a failed rollout of a global unit gave them.
    const inUse = isActive(value) || (value.phase === "failed" && value.given !== undefined);
    if (!inUse && ![name, ...value.units].some((unit) => view.units.has(unit))) continue;
    const hashes = inUse
      ? Object.keys(value.contents)
      : new Set([...Object.values(value.before), value.previous ?? ""]);
    for (const hash of hashes)
      add(inUse ? "rollout" : "rollback", name, value.contents[hash] ?? "");
  }
  return uses;
}

/** Finding the claims reads every unit file, so it is repeated only after one has changed. */
const cache = new WeakMap<
  ClusterView,
  { readonly version: number; readonly claims: ReferenceClaim[] }
>();

/** Returns the claims of units and their rollouts on secrets and config files. */
export function secretClaims(view: ClusterView, kind: ResourceKind): ReferenceClaim[] {
  if (kind !== "secret" && kind !== "config") return [];
  const version = view.versionOf("unit", "rollout");
  const known = cache.get(view);
  if (known?.version === version) return known.claims;
  const claims = claimsOfUses(view);
  cache.set(view, { version, claims });
  return claims;
}

function claimsOfUses(view: ClusterView): ReferenceClaim[] {
  return [...usesOf(view)].flatMap(([reference, uses]) =>
    uses.map(({ by, name, version }) => ({
      type: by === "rollback" ? "revision" : "unit",
      what: name,
      hint: "destroy those units, or deploy them without it",
      resources: [reference, valueId(reference, version)] as Resource[],
    })),
  );
}
