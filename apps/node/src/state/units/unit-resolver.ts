import type { Acceptance, Consequence, RevokedUse, Warning } from "@flotilla/client";
import { type Pins, splitPins, withPins } from "@flotilla/client/internal";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { needsImageVolumeKey, needsQuadletKeys } from "../capabilities/quadlet-keys.js";
import type { Desired } from "../records.js";
import type { Fence, Fencing } from "../writes/registry.js";
import { refuseLargeFile } from "./unit-limits.js";
import { type ParsedUnit, parseUnit } from "./unit-models.js";

/** The facts about a caller that resolvers need. */
export interface Submitter {
  /** The project that the caller is limited to. */
  readonly project?: string | undefined;
  /** The next files of the units and templates that the same deployment changes; undefined if it removes one. */
  readonly alongside?: ReadonlyMap<string, UnitModel | undefined>;
  /** The source project, if that deployment is of a copy. Its record may not say so yet. */
  readonly copyOf?: string | undefined;
  /** Returns the digest that the deployment was planned with for an image reference. */
  readonly digestOf?: ((reference: string) => string | undefined) | undefined;
  /** The deployment has asked the registries already, so `digestOf` applies whatever Pull= says. */
  readonly hasLookedUp?: boolean | undefined;
}

/** A unit or template, and a file for it. */
export interface NamedFile {
  readonly name: string;
  readonly content: string;
}

/** Checks a limited caller's file. `resolve` pins it, and the result is the file to store. */
export type UnitAdmission = (
  unit: { readonly project: string; readonly name: string; readonly content: string },
  resolve: () => Promise<string>,
) => Promise<string>;

/** A unit or template that is being submitted or deployed. */
export interface ResolveRequest extends Submitter {
  readonly name: string;
  readonly model: UnitModel;
  /** The other facts of its file. */
  readonly facts: ParsedUnit;
  /** The unit file as it was submitted. */
  readonly content: string;
  /** Pins that the file already has, as when an instance is made from a stored template. Keep them. */
  readonly pins: Pins;
  /** Reports a problem that does not refuse the unit, if the caller can show it. */
  readonly warn?: ((line: Warning) => void) | undefined;
}

/** Resolves a unit's references to exact versions. Throws NodeError to refuse the unit. */
export interface UnitResolver {
  (request: ResolveRequest): Promise<Pins>;
  /** One resolver has it. No resolver sees a limited caller's file before it has passed. */
  readonly admit?: UnitAdmission;
  /** Changes a file before it is checked. A deployment has done so already, to plan with the result. */
  readonly rewrite?: (name: string, content: string, submitter: Submitter) => string;
  /** Describes each protection that would end or be replaced if units had these files. */
  readonly changedProtection?: (files: readonly NamedFile[]) => string[];
  /** Describes each port that a unit keeps closed now, and would publish with this earlier file. */
  readonly reopenedPorts?: (file: NamedFile) => string[];
  /** See {@link checkEdits}. */
  readonly checkEdit?: (file: NamedFile) => void;
  /** See {@link consequencesOf}. */
  readonly consequences?: (files: readonly NamedFile[], isRestored: boolean) => Consequence[];
  /** See {@link consequencesOfLaunch}. */
  readonly launchConsequences?: (files: readonly NamedFile[]) => Consequence[];
  /** See {@link recordAcceptedLaunch}. */
  readonly acceptLaunch?: (files: readonly NamedFile[], accept: readonly string[]) => Promise<void>;
  /** See {@link fenceFor}. All resolvers return the same fence, if any, so one stands for all. */
  readonly fence?: (files: readonly NamedFile[], submitter: Submitter) => Fence | undefined;
  /** The one with `admit` has it. See {@link revokedIn}. */
  readonly revokedIn?: (name: string, content: string) => Pick<RevokedUse, "kind" | "name">[];
}

/** Returns the resources that a limited caller's stored file names, and its project may no longer use. */
export function revokedIn(
  resolvers: readonly UnitResolver[],
  name: string,
  content: string,
): Pick<RevokedUse, "kind" | "name">[] {
  return resolvers.flatMap((resolver) => resolver.revokedIn?.(name, content) ?? []);
}

/**
 * Throws NodeError if these files may not replace the present ones outside a deployment. A rollback is not
 * checked, because the way back must stay open.
 */
export function checkEdits(resolvers: readonly UnitResolver[], files: readonly NamedFile[]): void {
  for (const { checkEdit } of resolvers) for (const file of files) checkEdit?.(file);
}

/**
 * Returns the consequences of writing these files outside a deployment. An empty file stands for a
 * unit's removal. With `isRestored`, they come from an earlier revision.
 */
export function consequencesOf(
  resolvers: readonly UnitResolver[],
  files: readonly NamedFile[],
  { isRestored = false }: { readonly isRestored?: boolean } = {},
): Consequence[] {
  const all = resolvers.flatMap((resolver) => resolver.consequences?.(files, isRestored) ?? []);
  return [...new Map(all.map((each) => [each.name, each])).values()];
}

/** Tells whether a new desired state lets a unit start. A dependency or a socket can start one that is only loaded. */
export function mayStart(desired: Desired, present: Desired | undefined): boolean {
  return desired === "launched" || (desired === "loaded" && present !== "launched");
}

/** Returns the consequences of letting these units start outside a deployment. */
export function consequencesOfLaunch(
  resolvers: readonly UnitResolver[],
  files: readonly NamedFile[],
): Consequence[] {
  return resolvers.flatMap((resolver) => resolver.launchConsequences?.(files) ?? []);
}

/** Records which of those consequences a successful request has accepted, so that no later start has them. */
export async function recordAcceptedLaunch(
  resolvers: readonly UnitResolver[],
  files: readonly NamedFile[],
  { accept = [] }: Acceptance,
): Promise<void> {
  for (const { acceptLaunch } of resolvers) await acceptLaunch?.(files, accept);
}

/** Returns the check that keeps the write of these files from taking what another unit has or is about to get. */
export function fenceFor(
  resolvers: readonly UnitResolver[],
  files: readonly NamedFile[],
  submitter: Submitter = {},
): Fencing {
  return () => resolvers.flatMap(({ fence }) => fence?.(files, submitter) ?? [])[0];
}

/** Returns the unit file with the pins of all resolvers. A file that does not parse is returned unchanged. */
export async function resolveUnit(
  resolvers: readonly UnitResolver[],
  name: string,
  given: string,
  warn?: ResolveRequest["warn"],
  submitter: Submitter = {},
): Promise<string> {
  const rewrite = submitter.alongside ? undefined : resolvers.find((one) => one.rewrite)?.rewrite;
  const content = rewrite?.(name, given, submitter) ?? given;
  const { project } = submitter;
  async function resolve(): Promise<string> {
    const pinned = await pinUnit(resolvers, name, content, { ...submitter, warn });
    refuseLargeFile(name, pinned);
    return pinned;
  }
  if (project === undefined) return resolve();
  const admit = resolvers.find((resolver) => resolver.admit)?.admit;
  if (admit === undefined) throw new NodeError("not-allowed", `cannot confine ${name} here`);
  return admit({ project, name, content }, resolve);
}

async function pinUnit(
  resolvers: readonly UnitResolver[],
  name: string,
  content: string,
  caller: Pick<ResolveRequest, keyof Submitter | "warn">,
): Promise<string> {
  const { model } = parseUnit(name, content);
  if (model === undefined) return content;
  const { pins } = splitPins(content);
  // A pod has the pins of all its containers, so it goes only where all of them can run.
  const parts = [{ model, content }, ...(model.pod?.containers ?? [])];
  const resolved = await Promise.all(
    parts.flatMap(({ model, content }) => {
      const { name } = model.name;
      const request = { ...caller, name, model, facts: parseUnit(name, content), content, pins };
      return resolvers.map((resolve) => resolve(request));
    }),
  );
  const network = attachmentOf(model)?.requiresNetwork ? { "network:container": "required" } : {};
  const waitFor = parts.some((part) => part.model.flotilla.waitFor) && {
    "wait-for:units": "required",
  };
  const keys = parts.some((part) => needsQuadletKeys(part.content)) && {
    "quadlet:keys": "required",
  };
  const imageVolume = parts.some((part) => needsImageVolumeKey(part.content)) && {
    "image-volume:key": "required",
  };
  const all: Pins = Object.assign(network, waitFor, keys, imageVolume, ...resolved);
  return withPins(content, model.pod ? podPins(name, all) : all);
}

/** A unit may run on any architecture that one of its pins lists, so a pod's list only the common ones. */
function podPins(name: string, pins: Pins): Pins {
  const keys = Object.keys(pins).filter((key) => key.startsWith("architectures:"));
  const [first = [], ...others] = keys.map((key) => pins[key]!.split(","));
  const common = first.filter((one) => others.every((list) => list.includes(one))).join(",");
  if (keys.length > 0 && common === "") {
    throw new NodeError("bad-unit", `${name}: its images have no architecture in common`, {
      hint: "a pod runs on one machine; flotilla image ls lists the platforms of images",
    });
  }
  const narrowed = Object.fromEntries(keys.map((key) => [key, common]));
  return { ...pins, ...narrowed, "pods:namespaces": "required" };
}
