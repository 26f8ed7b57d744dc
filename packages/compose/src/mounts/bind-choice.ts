import { posix } from "node:path";
import { relative } from "../local-path.js";
import type { EarlierTreatment } from "./bind-history.js";
import { type BindKind, classifyBind, isConfigFile, isConfigTarget } from "./bind-kinds.js";
import { type BindVolumes, OUTER } from "./bind-volumes.js";
import type { Application, MountOptions } from "./inputs.js";
import { isInside, type LocalPath, type Use, viewsThrough } from "./local-paths.js";
import { overriddenUpload } from "./overridden-upload.js";
import type { BindPlan } from "./types.js";

/** The treatment of one local path. The volume of a shared upload still lacks its version. */
export type Choice = Pick<BindPlan, "action" | "reason" | "volume" | "subpath"> &
  Partial<
    Pick<BindPlan, "inPlace" | "isShared" | "isConfiguration" | "linkTarget" | "replaces">
  > & {
    /** The mounted path whose volume it is a part of. */
    readonly root?: LocalPath;
  };

/** A treatment that the user can choose. */
export type Setting = NonNullable<BindPlan["setting"]>;

/** The facts that decide the treatment of one path. */
export interface BindFacts {
  readonly application: Application;
  readonly options: MountOptions;
  readonly volumes: BindVolumes;
  readonly earlier: EarlierTreatment;
  /** The treatment of the paths that contain this one. */
  readonly chosen: ReadonlyMap<LocalPath, Choice>;
  readonly setting: Setting | undefined;
  /** The mounts of the path by services that are not selected. */
  readonly unselected: readonly Use[];
  /** A service of any profile mounts a path inside this one writable. */
  readonly enclosesWritten: boolean;
  /** A mounted path inside this one has its own volume. */
  readonly enclosesVolume: boolean;
  /** Tells whether the path exceeds the limit for uploads. */
  readonly isTooLarge: () => Promise<boolean>;
}

const AS_BEFORE = "it was deployed so";

/** Chooses how to mount a local path: as its setting says, or else as before, or else as a new one. */
export async function chooseBind(path: LocalPath, given: BindFacts): Promise<Choice> {
  return (
    followSetting(path, given) ?? (await keepTreatment(path, given)) ?? chooseForNew(path, given)
  );
}

/** Returns the choice of a path's setting. Returns undefined if it has none that applies from here. */
function followSetting(path: LocalPath, given: BindFacts): Choice | undefined {
  const { application, setting, earlier, volumes } = given;
  const reason = `${application.settingsKey} says so`;
  switch (setting) {
    case undefined:
      return undefined;
    case "host":
      return {
        action: "host",
        reason,
        volume: volumes.own(path) ?? volumes.nameOf(path.shown),
      };
    case "upload":
      return asUpload(path, reason, given);
    case "pin":
      return asVolume(path, { reason, inPlace: false }, given);
    case "in-place":
      if (earlier.type === "override" || !canRunHere(path, given) || isApart(path, given))
        return undefined;
      return asVolume(path, { reason, inPlace: true }, given);
  }
}

/** Returns the choice that continues a path's earlier treatment, or undefined if it must be chosen now. */
async function keepTreatment(path: LocalPath, given: BindFacts): Promise<Choice | undefined> {
  const { earlier, volumes, application } = given;
  const volume = volumes.nameOf(path.shown);
  switch (earlier.type) {
    case "new":
      return undefined;
    case "host":
      return { action: "host", reason: AS_BEFORE, volume };
    case "volume":
      return keepVolume(path, given);
    case "override": {
      const { isInEffect, machine } = earlier.override;
      const mustLeave = machine === given.options.localMachine?.id && !canRunHere(path, given);
      if (!isInEffect || mustLeave || isApart(path, given)) {
        return { action: "upload", reason: "its services run on other machines", volume };
      }
      // A mount that no override covers gets the same path through a linked volume.
      const isCovered = path.uses.every((use) =>
        overriddenUpload(given, use.service, use.mount, path),
      );
      if (isCovered) return { action: "upload", reason: AS_BEFORE, volume, inPlace: true };
      return asVolume(path, { reason: AS_BEFORE, inPlace: true }, given);
    }
    case "upload": {
      // An upload that gets its first writer may become data, whose writes it would lose.
      const [action, reason] = classify(path, path.uses, application);
      if (action === "pin" && !earlier.isWritable) return keepVolume(path, given);
      return asUpload(path, action === "upload" ? reason : AS_BEFORE, given);
    }
  }
}

/** Returns a path's own volume as it is, or undefined if it has none. */
async function keepVolume(path: LocalPath, given: BindFacts): Promise<Choice | undefined> {
  const { options, volumes } = given;
  const volume = volumes.own(path);
  if (volume === undefined) return undefined;
  if (!options.existingVolumes?.has(volume)) {
    const reason = "a deployed service names its volume";
    return { action: "pin", reason, volume, inPlace: canRunHere(path, given) };
  }

  // A copy of a project reads its configuration from its own folder, so that a change can be tried on it.
  const uses = allUses(path, given);
  const isOnlyRead = path.facts !== undefined && uses.every(({ mount }) => mount.readOnly);
  if (isOnlyRead && options.copiedVolumes?.has(volume)) {
    const mayBeData = await whyInPlace(path, uses, false, given);
    if (mayBeData === undefined) return asUpload(path, "it is mounted read-only", given);
  }

  const inPlace = options.linkedVolumes?.has(volume) ?? false;
  return { action: "pin", reason: "its volume exists", volume, inPlace };
}

/** Chooses for a path that has no treatment. Its name and content matter only if it may cross machines. */
async function chooseForNew(path: LocalPath, given: BindFacts): Promise<Choice> {
  const machine = given.options.localMachine;
  const uses = allUses(path, given);
  const [action, reason] = classify(path, uses, given.application);
  if (action === "upload" && isApart(path, given)) return asUpload(path, reason, given);

  const part = partOfVolume(path, action, given);
  if (part !== undefined) return part;

  const volume = newVolumeName(path, given);
  const isHere = canRunHere(path, given);
  if (isHere && path.uses.every(({ service }) => machine?.isOnlyChoice?.(service))) {
    return { action: "pin", reason: "no other machine needs it", volume, inPlace: true };
  }
  if (action === "pin") {
    const elsewhere = machine && !isHere ? ", and its services run on another machine" : "";
    return { action, reason: reason + elsewhere, volume, inPlace: isHere };
  }

  const upload = asUpload(path, reason, given);
  const why = isHere && (await whyInPlace(path, uses, upload.isShared ?? false, given));
  return why ? { action: "pin", reason: why, volume, inPlace: true } : upload;
}

/** Returns the form of an upload: a copy for each container, or one that services share in a volume. */
function asUpload(path: LocalPath, reason: string, given: BindFacts): Choice {
  const { volumes, setting } = given;
  const upload = { action: "upload", reason, volume: volumes.nameOf(path.shown) } as const;
  const hasOwnCopies = path.uses.every((use) => volumes.isUploaded(use));
  if (hasOwnCopies || isApart(path, given) || path.facts?.kind === "file") return upload;

  const part = setting === "upload" ? undefined : partOfVolume(path, "upload", given);
  if (part?.isShared) return part;
  return { ...upload, isShared: needsSharing(path, allUses(path, given), given) };
}

/** Returns a path's own volume, or else its place in that of an enclosing directory, or else a new volume. */
function asVolume(
  path: LocalPath,
  wanted: Pick<BindPlan, "reason" | "inPlace">,
  given: BindFacts,
): Choice {
  const own = given.volumes.own(path);
  // An enclosing pinned copy does not have the present files of a path that was uploaded or overridden.
  const wasApart = given.earlier.type === "upload" || given.earlier.type === "override";
  const part = own === undefined ? partOfVolume(path, "pin", given) : undefined;
  if (part !== undefined && (!wasApart || part.inPlace === wanted.inPlace)) return part;
  return { ...wanted, action: "pin", volume: own ?? newVolumeName(path, given) };
}

function newVolumeName({ shown }: LocalPath, { volumes, enclosesVolume }: BindFacts): string {
  return volumes.nameOf(shown) + (enclosesVolume ? OUTER : "");
}

/** Returns a path's mounts. For a directory, those of services that are not selected count too. */
export function allUses({ uses, facts }: LocalPath, { unselected }: BindFacts): readonly Use[] {
  return facts?.kind === "file" ? uses : [...uses, ...unselected];
}

/** Tells whether all services that mount a path can run on the machine that has it. */
function canRunHere({ uses }: LocalPath, { options }: BindFacts): boolean {
  return uses.every(({ service }) => options.localMachine?.canRun(service));
}

/** Tells whether the containers that mount a path cannot all be on one machine. */
function isApart({ uses }: LocalPath, { application }: BindFacts): boolean {
  return includesSpreadService(uses, application);
}

/** Tells whether one of these mounts is that of a service which needs several machines. */
export function includesSpreadService(uses: readonly Use[], { services }: Application): boolean {
  return uses.some(({ service }) => services.get(service)?.needsSeveralMachines);
}

/** Tells whether containers could write to the path through one mount and read it through another. */
export function needsSharing(
  path: LocalPath,
  uses: readonly Use[],
  { application }: Pick<BindFacts, "application">,
): boolean {
  const { services } = application;
  const writers = uses.filter(({ mount }) => !mount.readOnly);
  // People often leave out `:ro` for configuration, unless one service writes it for another.
  const isMixed = writers.length > 0 && writers.length < uses.length;
  if (!isMixed && uses.every(({ mount }) => isConfigTarget(mount.target))) return false;
  const views = [...uses, ...path.parents.flatMap((outer) => viewsThrough(outer, path, services))];
  return views.length > 1 && views.some(({ mount }) => !mount.readOnly);
}

function classify(
  { shown, facts, source }: LocalPath,
  uses: readonly Use[],
  { services }: Application,
  isWritable = ({ mount }: Use): boolean => !mount.readOnly,
): BindKind {
  const writableTargets = uses.filter(isWritable).map(({ mount }) => mount.target);
  const isSource = uses.some(({ service }) => {
    const context = services.get(service)?.buildContext;
    return context !== undefined && isInside(source, context);
  });
  return classifyBind({ shown, facts, writableTargets, isSource });
}

/** Returns the path's place in the volume of an enclosing directory, if it belongs there. */
function partOfVolume(
  path: LocalPath,
  action: BindPlan["action"],
  given: BindFacts,
): Choice | undefined {
  const { chosen, volumes, options } = given;
  const { services } = given.application;
  const hasVolume = ({ action, isShared }: Choice): boolean => action === "pin" || !!isShared;
  const outer = path.parents.find((parent) => hasVolume(chosen.get(parent)!));
  const isFile = path.facts?.kind === "file";
  if (outer !== undefined) {
    const { root = outer, subpath = "", ...choice } = chosen.get(outer)!;
    const isVisible = path.parents.some(
      (parent) => viewsThrough(parent, path, services).length > 0,
    );
    const belongs = choice.isShared
      ? action === "upload" && !isFile && needsSharing(path, path.uses, given)
      : choice.inPlace || action === "pin" || (!isFile && isVisible);
    const inner = posix.join(subpath, relative(outer.real, path.real)).replace(/^\.$/, "");
    if (belongs) return { ...choice, reason: `it is in ${outer.shown}`, root, subpath: inner };
  }
  // No service may mount the enclosing directory any more, while its volume still has the data.
  const found = volumes.enclosing(path);
  if (found === undefined) return undefined;
  const isUsed = path.uses.some((use) => volumes.deployedAt(use)?.source === found.volume);
  if (action !== "pin" && !isUsed && given.earlier.type !== "volume") return undefined;
  const inPlace = options.linkedVolumes?.has(found.volume) ?? false;
  return { action: "pin", reason: "an enclosing directory has a volume", ...found, inPlace };
}

/** Returns why a path that another computer would upload stays in place on a machine, if it does. */
async function whyInPlace(
  path: LocalPath,
  uses: readonly Use[],
  isShared: boolean,
  given: BindFacts,
): Promise<string | undefined> {
  if (isShared) return "services share it";
  const reason = whyData(path, uses, given);
  if (reason !== undefined) return reason;
  return (await given.isTooLarge()) ? "it is too large to upload" : undefined;
}

/** Tells whether a path with these mounts looks like files that only the user edits. It reads no content. */
export function looksLikeConfiguration(
  path: LocalPath,
  uses: readonly Use[],
  given: BindFacts,
): boolean {
  const [action] = classify(path, uses, given.application);
  const isShared = path.facts?.kind !== "file" && needsSharing(path, uses, given);
  return action === "upload" && !isShared && whyData(path, uses, given) === undefined;
}

/** Returns why programs may keep data in a path that another computer would upload, if they may. */
function whyData(
  path: LocalPath,
  uses: readonly Use[],
  { application, enclosesVolume }: BindFacts,
): string | undefined {
  const isSpread = path.uses.some(({ service }) => application.services.get(service)?.isScaled);
  const writers = uses.filter(({ mount }) => !mount.readOnly);
  if (path.facts?.kind === "file") {
    // People often leave out `:ro` for a configuration file, which should not tie a service down.
    const mayBeState =
      !isConfigFile(path.shown) && writers.some(({ mount }) => !isConfigTarget(mount.target));
    if (mayBeState && !isSpread) return "it is writable";
  } else if (!isSpread) {
    if (writers.length > 0) return "it is writable";
    const [action] = classify(path, uses, application, () => true);
    if (action === "pin" || enclosesVolume) return "other programs may put files in it";
  }
  return undefined;
}
