import { withoutCheckout } from "@flotilla/internal/compose";
import { isWindowsPath, relative } from "../local-path.js";
import { followCheckout } from "./bind-checkout.js";
import { checkPath } from "./bind-checks.js";
import {
  allUses,
  type BindFacts,
  type Choice,
  chooseBind,
  includesSpreadService,
  looksLikeConfiguration,
  type Setting,
} from "./bind-choice.js";
import { BindHistory, withoutOverride } from "./bind-history.js";
import { BindVolumes, OUTER } from "./bind-volumes.js";
import type { MountDiagnostic, MountProblem } from "./diagnostics.js";
import { EarlierMounts } from "./earlier-mounts.js";
import type { Application, MountOptions } from "./inputs.js";
import {
  absolute,
  ancestorsOf,
  inspectPaths,
  isInside,
  type LocalPath,
  type Use,
  usesBySource,
  viewsThrough,
} from "./local-paths.js";
import type { BindContent, BindPlan } from "./types.js";
import type { Uploads } from "./uploads.js";

/** The treatment of an application's local paths. */
export interface Binds {
  /** By absolute local path. */
  readonly plans: ReadonlyMap<string, BindPlan>;
  /** By service: the mounts that put a path's own volume in its place in an enclosing directory. */
  readonly overlays: ReadonlyMap<string, readonly Use[]>;
  readonly diagnostics: readonly MountDiagnostic[];
}

/** The inputs that the steps of planning share. */
export interface PlanInputs {
  readonly application: Application;
  readonly options: MountOptions;
  readonly uploads: Uploads;
}

interface Inputs extends PlanInputs {
  /** Each step appends to it. */
  readonly diagnostics: MountDiagnostic[];
}

/** The valid settings by absolute path, with their positions among all. */
type Settings = ReadonlyMap<string, { readonly action: Setting; readonly index: number }>;

const ACTIONS = ["upload", "pin", "host", "in-place"] as const;

/** Decides the treatment of each local path that is mounted. All services get the same one. */
export async function planBinds(shared: PlanInputs): Promise<Binds> {
  const { application, options, uploads } = shared;
  const inputs: Inputs = { ...shared, diagnostics: [] };
  const settings = readSettings(inputs);
  const local = findLocalSources(inputs, settings);
  const paths = await inspectPaths(application.directory, options.files, local);
  const earlierMounts = new EarlierMounts(application, options, paths);
  const pinned = await earlierMounts.pinnedCopies();
  const volumes = new BindVolumes(application, paths, options.existingVolumes, pinned);
  const history = new BindHistory(options.knownPaths, volumes, earlierMounts, application);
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
      readOnly: mount.readOnly,
    }));
    const givenPlan = plans.get(source);
    if (givenPlan !== undefined) {
      plans.set(source, { ...givenPlan, services, mounts });
      continue;
    }

    const { root, subpath, inPlace = false, isShared = false, action, reason } = choice;
    const content = contents.get(path)!;
    const report = (problem: MountProblem): void => reportAt(path, problem, inputs);
    let volume = plans.get(root?.source ?? "")?.volume ?? choice.volume;
    if (isShared && root === undefined) {
      volume += `.v${await uploads.versionOf({ source, shown, content, report })}`;
    }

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
    for (const problem of checkPath(path, plan, inputs)) report(problem);
  }

  const all = [...plans.values()];
  for (const plan of all) {
    const leaves = await earlierMounts.leftBy(plan, all);
    if (leaves.length > 0) plans.set(plan.source, { ...plan, leaves });
  }

  const inFileOrder = [...local.keys(), ...given.map(({ source }) => source)];
  const ordered = new Map(inFileOrder.map((source) => [source, plans.get(source)!]));
  return { plans: ordered, overlays, diagnostics: inputs.diagnostics };
}

/** Returns the mounts of local paths by source. Refuses a setting for a path that no service mounts. */
function findLocalSources(
  { application, options, diagnostics }: Inputs,
  settings: Settings,
): ReadonlyMap<string, readonly Use[]> {
  const uses = usesBySource(application.services);
  const knowsAllMounts = options.binds === undefined && !application.isPartial;
  for (const [source, { index }] of settings) {
    if (uses.has(source) || !knowsAllMounts) continue;
    diagnostics.push({ code: "unmounted-setting", origin: { type: "setting", index } });
  }

  const local = [...uses].filter(
    ([source, all]) =>
      settings.has(source) ||
      isWindowsPath(source) ||
      isInside(source, application.directory) ||
      all.some(({ mount }) => mount.isRelative),
  );
  return new Map(local);
}

/** Chooses for each path in turn, so that a directory is decided before the paths inside it. */
async function chooseAll(
  paths: readonly LocalPath[],
  settings: Settings,
  volumes: BindVolumes,
  history: BindHistory,
  { application, options, uploads }: Inputs,
): Promise<ReadonlyMap<LocalPath, Choice>> {
  const enclosing = new Set(paths.flatMap((path) => (volumes.own(path) ? path.parents : [])));
  const { services, allMounts } = application;
  const everyUse = allMounts && usesBySource(allMounts);
  const given = new Map(options.binds?.map((plan) => [plan.source, plan]));
  const written = [...usesBySource(services), ...(everyUse ?? [])]
    .filter(([, uses]) => uses.some(({ mount }) => !mount.readOnly))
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
      application,
      options,
      volumes,
      chosen,
      earlier: history.treatmentOf(path),
      setting: settings.get(path.source)?.action,
      unselected: all.filter(({ service }) => !services.has(service)),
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

/** Makes each path visible through the mounts of enclosing directories, or warns that it is not. */
function nest(
  chosen: ReadonlyMap<LocalPath, Choice>,
  inputs: Inputs,
): Pick<Binds, "overlays"> & { readonly contents: ReadonlyMap<LocalPath, BindContent> } {
  const { application } = inputs;
  const contents = new Map(
    [...chosen.keys()].map((path) => [path, { skip: [] as string[], create: [] as string[] }]),
  );
  const overlays = new Map<string, Use[]>();
  for (const [path, { action, isShared, inPlace, root, volume }] of chosen) {
    const hasVolume = action === "pin" || isShared;
    for (const outer of action === "host" ? [] : path.parents) {
      const above = chosen.get(outer)!;
      const inner = relative(outer.real, path.real);
      const { skip, create } = contents.get(outer)!;
      const views = viewsThrough(outer, path, application.services);
      if (above.action === "host" || (!hasVolume && above.action === "upload")) continue;
      if (path.facts === undefined) create.push(inner);
      if (hasVolume && volume === above.volume) continue;
      const takesOverlay =
        hasVolume &&
        inner !== "" &&
        (above.action === "upload" || withoutCheckout(above.volume).endsWith(OUTER)) &&
        !includesSpreadService(views, application);
      if (!takesOverlay) {
        if (views.length === 0 || (inPlace && above.inPlace)) continue;
        const problem: MountProblem = {
          code: "hidden-from-enclosing-mount",
          path: path.shown,
          volume: hasVolume ? volume : undefined,
          enclosing: outer.shown,
          viewer: views[0]!.service,
        };
        reportAt(path, problem, inputs);
      } else if (root === undefined || outer.parents.includes(root)) {
        skip.push(inner);
        for (const { service, index, mount } of views) {
          const overlay = { service, index, mount: { ...mount, source: path.source } };
          if (!overlays.get(service)?.push(overlay)) overlays.set(service, [overlay]);
        }
      }
    }
  }
  return { contents, overlays };
}

/** Returns the valid settings. Of several for one path, the last counts. */
function readSettings({ application, diagnostics }: Inputs): Settings {
  const settings = new Map<string, { action: Setting; index: number }>();
  for (const [index, { source, treatment }] of application.settings.entries()) {
    const action = ACTIONS.find((one) => one === treatment);
    if (action !== undefined) settings.set(source, { action, index });
    else diagnostics.push({ code: "unknown-treatment", origin: { type: "setting", index } });
  }
  return settings;
}

/** Reports a problem of a path at its first mount. */
function reportAt({ uses }: LocalPath, problem: MountProblem, { diagnostics }: Inputs): void {
  const { service, index } = uses[0]!;
  diagnostics.push({ ...problem, origin: { type: "mount", service, index } });
}
