import { withoutCheckout } from "@flotilla/internal/compose";
import type { ProjectContext } from "../convert/context.js";
import { absolute } from "../convert/deployed.js";
import { readMapping } from "../convert/extension.js";
import { Report } from "../convert/report.js";
import { serviceMounts } from "../convert/service-mounts.js";
import type { BindContent, BindPlan } from "../convert/types.js";
import { isWindowsPath, relative, resolve } from "../local-path.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { followCheckout } from "./bind-checkout.js";
import {
  allUses,
  type BindFacts,
  type Choice,
  chooseBind,
  looksLikeConfiguration,
  needsSeveralMachines,
  needsSharing,
  type Setting,
} from "./bind-choice.js";
import { BindHistory, withoutOverride } from "./bind-history.js";
import { BindVolumes, OUTER } from "./bind-volumes.js";
import {
  ancestorsOf,
  inspectPaths,
  isInside,
  type LocalPath,
  type Use,
  usesBySource,
  viewsThrough,
} from "./local-paths.js";

/** The treatment of a project's local paths. */
export interface Binds {
  /** By absolute local path. */
  readonly plans: ReadonlyMap<string, BindPlan>;
  /** By service: the mounts that put a path's own volume in its place in an enclosing directory. */
  readonly overlays: ReadonlyMap<string, readonly Overlay[]>;
}

type Overlay = readonly [mount: Mount, path: KeyPath];
type Settings = ReadonlyMap<string, { readonly action: Setting; readonly path: KeyPath }>;
type Inputs = Pick<
  ProjectContext,
  "project" | "options" | "mounts" | "deployed" | "uploads" | "report"
>;

const ACTIONS = ["upload", "pin", "host", "in-place"] as const;

/** Decides the treatment of each local path that is mounted. All services get the same one. */
export async function planBinds(inputs: Inputs): Promise<Binds> {
  const { project, options, deployed, uploads, report } = inputs;
  const settings = readSettings(project, report);
  const local = findLocalSources(inputs, settings);
  const paths = await inspectPaths(project, options.files, local);
  const volumes = new BindVolumes(project.name, paths, options.existingVolumes, deployed);
  const history = new BindHistory(options.knownPaths, volumes, deployed);
  const chosen = await chooseAll(paths, settings, volumes, history, inputs);
  const { contents, overlays } = nest(chosen, inputs);

  // A given path that is no longer mounted may still be the origin of a mounted one's volume.
  const given = options.binds ?? [];
  const plans = new Map<string, BindPlan>(
    given.map((plan) => [plan.source, { ...plan, services: [], mounts: [] }]),
  );
  for (const [path, choice] of chosen) {
    const { source, shown, facts, uses } = path;
    const services = [...new Set(uses.map(({ service }) => service))];
    const mounts = uses.map(({ service, mount }) => ({
      service,
      target: absolute(mount.target),
      readOnly: mount.read_only ?? false,
    }));
    const givenPlan = plans.get(source);
    if (givenPlan !== undefined) {
      plans.set(source, { ...givenPlan, services, mounts });
      continue;
    }

    const { root, subpath, inPlace = false, isShared = false, action, reason } = choice;
    const content = contents.get(path)!;
    let volume = plans.get(root?.source ?? "")?.volume ?? choice.volume;
    if (isShared && root === undefined) volume += `.v${await uploads.versionOf(path, content)}`;

    const isFile = isSingleFile(path, { ...choice, volume }, volumes, inputs);
    const setting = settings.get(source)?.action;
    const earlier = history.treatmentOf(path);
    const override = earlier.type === "override" ? earlier.override : undefined;
    const endsOverride =
      history.recordedOverrides(path).length > 0 && (!override || setting === "upload");
    const plan: BindPlan = {
      source,
      shown,
      action,
      reason,
      treatment: inPlace ? "in-place" : action,
      earlier: earlier.type,
      override,
      storedPath: endsOverride ? withoutOverride(shown) : undefined,
      ...(setting && { setting }),
      isFile,
      volume,
      subpath,
      content,
      hasContent: isFile || (facts !== undefined && facts.entries?.length !== 0),
      services,
      mounts,
      isWritable: mounts.some(({ readOnly }) => !readOnly),
      inPlace,
      isShared,
      isConfiguration: choice.isConfiguration ?? false,
      linkTarget: choice.linkTarget,
      replaces: choice.replaces,
    };
    plans.set(source, plan);
    checkPath(path, plan, inputs);
  }

  const inFileOrder = [...local.keys(), ...given.map(({ source }) => source)];
  return { plans: new Map(inFileOrder.map((source) => [source, plans.get(source)!])), overlays };
}

/** Returns the mounts of local paths by source. Refuses a setting for a path that no service mounts. */
function findLocalSources(
  { project, options, mounts, report }: Inputs,
  settings: Settings,
): ReadonlyMap<string, readonly Use[]> {
  const uses = usesBySource(mounts);
  const knowsAllMounts = options.binds === undefined && project.disabledServices.length === 0;
  for (const [source, { path }] of settings) {
    if (uses.has(source) || !knowsAllMounts) continue;
    const hint = "write it relative to the project directory";
    report.refuse(path, "no service mounts this path", hint);
  }

  const local = [...uses].filter(
    ([source, all]) =>
      settings.has(source) ||
      isWindowsPath(source) ||
      isInside(project.directory, source) ||
      all.some(({ path }) => project.isRelativePath(path)),
  );
  return new Map(local);
}

/** Chooses for each path in turn, so that a directory is decided before the paths inside it. */
async function chooseAll(
  paths: readonly LocalPath[],
  settings: Settings,
  volumes: BindVolumes,
  history: BindHistory,
  { project, options, mounts, deployed, uploads }: Inputs,
): Promise<ReadonlyMap<LocalPath, Choice>> {
  const enclosing = new Set(paths.flatMap((path) => (volumes.own(path) ? path.parents : [])));
  const { wholeProject: whole } = options;
  const everyUse = whole && usesBySource(serviceMounts(whole, new Report(whole)));
  const given = new Map(options.binds?.map((plan) => [plan.source, plan]));
  const written = [...usesBySource(mounts), ...(everyUse ?? [])]
    .filter(([, uses]) => uses.some(({ mount }) => !mount.read_only))
    .map(([source]) => source);
  const aboveWritten = new Set(written.flatMap(ancestorsOf));

  const chosen = new Map<LocalPath, Choice>();
  for (const path of paths) {
    const plan = given.get(path.source);
    if (plan !== undefined) {
      const root = path.parents.findLast(({ source }) => given.get(source)?.volume === plan.volume);
      chosen.set(path, { ...plan, ...(root && { root }) });
      continue;
    }
    const all = everyUse?.get(path.source) ?? [];
    const facts: BindFacts = {
      project,
      options,
      mounts,
      volumes,
      deployed,
      chosen,
      earlier: history.treatmentOf(path),
      setting: settings.get(path.source)?.action,
      unselected: all.filter(({ service }) => !mounts.has(service)),
      enclosesWritten: aboveWritten.has(path.source),
      enclosesVolume: enclosing.has(path),
      isTooLarge: () => uploads.isTooLarge(path.source),
    };
    const choice = await followCheckout(path, await chooseBind(path, facts), facts);
    const isConfiguration =
      facts.earlier.type === "override" ||
      looksLikeConfiguration(path, allUses(path, facts), facts);
    chosen.set(path, { ...choice, isConfiguration });
  }
  return chosen;
}

/** Tells whether a path is a file. A deployed volume decides that, because another checkout may lack it. */
function isSingleFile(
  { facts, uses }: LocalPath,
  { volume, subpath }: Choice,
  volumes: BindVolumes,
  { options }: Inputs,
): boolean {
  const deployed = uses
    .map((use) => volumes.deployedAt(use))
    .find((mount) => mount?.source === volume);
  if (deployed === undefined || subpath !== undefined) return facts?.kind === "file";

  const isLinkedHere = options.localMachine !== undefined && options.linkedVolumes?.has(volume);
  const hasBecomeDirectory = isLinkedHere && facts?.kind === "directory";
  return deployed.subpath !== undefined && !hasBecomeDirectory;
}

/** Returns false if a bind mount's source must exist. */
export function mayCreate({ bind }: Mount): boolean {
  return bind?.create_host_path !== false;
}

/** Makes each path visible through the mounts of enclosing directories, or warns that it is not. */
function nest(
  chosen: ReadonlyMap<LocalPath, Choice>,
  { project, mounts, report }: Inputs,
): Pick<Binds, "overlays"> & { readonly contents: ReadonlyMap<LocalPath, BindContent> } {
  const contents = new Map(
    [...chosen.keys()].map((path) => [path, { skip: [] as string[], create: [] as string[] }]),
  );
  const overlays = new Map<string, Overlay[]>();
  for (const [path, { action, isShared, inPlace, root, volume }] of chosen) {
    const hasVolume = action === "pin" || isShared;
    for (const outer of action === "host" ? [] : path.parents) {
      const above = chosen.get(outer)!;
      const inner = relative(outer.real, path.real);
      const { skip, create } = contents.get(outer)!;
      const views = viewsThrough(outer, path, mounts);
      if (above.action === "host" || (!hasVolume && above.action === "upload")) continue;
      if (path.facts === undefined) create.push(inner);
      if (hasVolume && volume === above.volume) continue;
      const takesOverlay =
        hasVolume &&
        inner !== "" &&
        (above.action === "upload" || withoutCheckout(above.volume).endsWith(OUTER)) &&
        !views.some(({ service }) => needsSeveralMachines(project, service));
      if (!takesOverlay) {
        if (views.length === 0 || (inPlace && above.inPlace)) continue;
        const place = hasVolume ? `in volume ${volume}` : "uploaded";
        const message = `${path.shown} is ${place}, so ${views[0]?.service} sees another copy of it in ${outer.shown}`;
        report.warn(path.uses[0]!.path, message);
      } else if (root === undefined || outer.parents.includes(root)) {
        skip.push(inner);
        for (const { service, mount, path: at } of views) {
          const overlay = [{ ...mount, source: path.source }, at.slice(2)] as const;
          if (!overlays.get(service)?.push(overlay)) overlays.set(service, [overlay]);
        }
      }
    }
  }
  return { contents, overlays };
}

/** Reports a path that cannot be mounted, or whose containers will not see what the user expects. */
function checkPath(path: LocalPath, plan: BindPlan, inputs: Inputs): void {
  const { options, report } = inputs;
  const { shown, facts, uses } = path;
  const at = uses[0]?.path ?? [];
  if (plan.setting !== undefined && plan.setting !== plan.treatment) {
    const condition =
      plan.subpath === undefined
        ? "up runs on a machine that can run all containers that mount it"
        : "the directory that contains it has the same setting";
    report.warn(at, `x-flotilla.binds cannot make ${shown} ${plan.setting} unless ${condition}`);
  }
  if (plan.action === "host" || (plan.action === "upload" && plan.inPlace)) return;

  const exists = plan.action === "pin" && options.existingVolumes?.has(plan.volume);
  if (facts?.kind === "other") {
    const hint = `to mount the machine's own, set x-flotilla.binds: { ${shown}: host }`;
    report.refuse(at, `${shown} is neither a file nor a directory`, hint);
  } else if (facts === undefined && !exists) {
    const isRequired =
      plan.action === "upload" && options.files.archive === undefined
        ? true
        : uses.some(({ mount }) => !mayCreate(mount));
    if (isRequired) report.refuse(at, `${shown} does not exist`);
    else if (/\.[a-z]{2,6}$/.test(shown)) {
      report.warn(at, `${shown} does not exist, so it is mounted as an empty directory`);
    }
  } else if (exists && !plan.inPlace && !plan.isWritable && plan.hasContent && !plan.subpath) {
    const isHere = uses.every(({ service }) => options.localMachine?.canRun(service));
    const fix = `to send them, set x-flotilla.binds: { ${shown}: ${isHere ? "in-place" : "upload"} }`;
    report.warn(at, `containers see volume ${plan.volume}, not the files in ${shown}; ${fix}`);
  } else if (plan.action === "upload" && !plan.isShared && !plan.isFile) {
    if (!needsSharing(path, uses, inputs)) return;
    const fix = `to share it, set x-flotilla.binds: { ${shown}: pin }`;
    report.warn(
      at,
      `each container has its own copy of ${shown}, and sees no other's writes; ${fix}`,
    );
  }
}

/** Reads `x-flotilla.binds`, by absolute path. */
function readSettings(project: Project, report: Report): Settings {
  const refuse = report.refuse.bind(report);
  const { binds } = readMapping(
    project["x-flotilla"],
    ["auto-update", "binds", "checkpoints"],
    ["x-flotilla"],
    refuse,
  );
  const given = readMapping(binds, undefined, ["x-flotilla", "binds"], refuse);
  const home = project.environment["HOME"] ?? project.environment["USERPROFILE"] ?? "~";
  return new Map(
    Object.entries(given).flatMap(([key, value]) => {
      const path = ["x-flotilla", "binds", key];
      const action = ACTIONS.find((one) => one === value);
      const source = resolve(
        project.directory,
        key.replace(/^~(?=\/|$)/, () => home),
      );
      if (action !== undefined) return [[source, { action, path }] as const];
      refuse(path, "expected upload, pin, host or in-place");
      return [];
    }),
  );
}
