import { isWindowsPath, relative, resolve } from "../local-path.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Mount } from "../model/service.js";
import {
  type Choice,
  chooseBind,
  needsSeveralMachines,
  needsSharing,
  type Setting,
} from "./bind-choice.js";
import { BindVolumes, OUTER } from "./bind-volumes.js";
import type { ProjectContext } from "./context.js";
import { readMapping } from "./extension.js";
import {
  inspectPaths,
  isInside,
  type LocalPath,
  usesBySource,
  viewsThrough,
} from "./local-paths.js";
import { Report } from "./report.js";
import { serviceMounts } from "./service-mounts.js";
import type { BindContent, BindPlan } from "./types.js";

/** The treatment of a project's local paths. */
export interface Binds {
  /** By absolute local path. */
  readonly plans: ReadonlyMap<string, BindPlan>;
  /** By service: the mounts that put a path's own volume in its place in an enclosing directory. */
  readonly overlays: ReadonlyMap<string, readonly Overlay[]>;
}

type Overlay = readonly [mount: Mount, path: KeyPath];
type Inputs = Pick<
  ProjectContext,
  "project" | "options" | "mounts" | "deployed" | "uploads" | "report"
>;

const ACTIONS = ["upload", "pin", "host", "in-place"] as const;

/** Decides the treatment of each local path that is mounted. All services get the same one. */
export async function planBinds(inputs: Inputs): Promise<Binds> {
  const { project, options, mounts, deployed, uploads, report } = inputs;
  const overrides = readOverrides(project, report);
  const uses = usesBySource(mounts);
  for (const [source, { path }] of overrides) {
    if (uses.has(source) || options.binds || project.disabledServices.length > 0) continue;
    report.refuse(
      path,
      "no service mounts this path",
      "write it relative to the project directory",
    );
  }
  const local = [...uses].filter(
    ([source, all]) =>
      overrides.has(source) ||
      isWindowsPath(source) ||
      isInside(project.directory, source) ||
      all.some(({ path }) => project.isRelativePath(path)),
  );
  const paths = await inspectPaths(project, options.files, local);
  const volumes = new BindVolumes(project.name, paths, options.existingVolumes, deployed);
  const enclosing = new Set(paths.flatMap((path) => (volumes.own(path) ? path.parents : [])));
  const { wholeProject: whole } = options;
  const everyUse = whole && usesBySource(serviceMounts(whole, new Report(whole)));
  const chosen = new Map<LocalPath, Choice>();
  const given = new Map(options.binds?.map((plan) => [plan.source, plan]));
  for (const path of paths) {
    const earlier = given.get(path.source);
    if (earlier !== undefined) {
      const root = path.parents.findLast((one) => given.get(one.source)?.volume === earlier.volume);
      chosen.set(path, { ...earlier, ...(root && { root }) });
      continue;
    }
    const all = everyUse?.get(path.source) ?? [];
    const choice = await chooseBind(path, {
      project,
      options,
      mounts,
      volumes,
      chosen,
      setting: overrides.get(path.source)?.action,
      unselected: all.filter(({ service }) => !mounts.has(service)),
      enclosesVolume: enclosing.has(path),
      isTooLarge: () => uploads.isTooLarge(path.source),
    });
    chosen.set(path, choice);
  }

  const { contents, overlays } = nest(chosen, inputs);
  // A path that is no longer mounted may still be the origin of a mounted one's volume.
  const plans = new Map<string, BindPlan>(
    [...given].map(([source, plan]) => [source, { ...plan, services: [] }]),
  );
  for (const [path, choice] of chosen) {
    const { source, shown, facts, uses } = path;
    const services = [...new Set(uses.map(({ service }) => service))];
    if (given.has(source)) {
      plans.set(source, { ...given.get(source)!, services });
      continue;
    }
    const { root, subpath, inPlace = false, isShared = false, action, reason } = choice;
    const content = contents.get(path)!;
    let volume = plans.get(root?.source ?? "")?.volume ?? choice.volume;
    if (isShared && root === undefined) volume += `.v${await uploads.versionOf(path, content)}`;
    // Another checkout of the project may lack the file that a volume was made from.
    const mounted = uses
      .map((use) => volumes.deployedAt(use))
      .find((one) => one?.source === volume);
    const isFile =
      subpath === undefined && mounted ? mounted.subpath !== undefined : facts?.kind === "file";
    const hasContent = isFile || (facts !== undefined && facts.entries?.length !== 0);
    const isWritable = uses.some(({ mount }) => !mount.read_only);
    const plan = { source, shown, action, reason, isFile, volume, hasContent, services };
    const setting = overrides.get(source)?.action;
    const treatment = { isWritable, inPlace, isShared, subpath, ...(setting && { setting }) };
    plans.set(source, { ...plan, ...treatment, content });
    checkPath(path, plans.get(source)!, inputs);
  }
  // The order of the Compose file.
  const sources = [...local.map(([source]) => source), ...given.keys()];
  return { plans: new Map(sources.map((source) => [source, plans.get(source)!])), overlays };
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
  for (const [path, { action, isShared, root, volume }] of chosen) {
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
        (above.action === "upload" || above.volume.endsWith(OUTER)) &&
        !views.some(({ service }) => needsSeveralMachines(project, service));
      if (!takesOverlay) {
        if (views.length === 0) continue;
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

function checkPath(path: LocalPath, plan: BindPlan, inputs: Inputs): void {
  const { options, report } = inputs;
  const { shown, facts, uses } = path;
  const at = uses[0]?.path ?? [];
  if (plan.action === "host") return;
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
    const fix = `to send them, set x-flotilla.binds: { ${shown}: upload }`;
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

function readOverrides(
  project: Project,
  report: Report,
): ReadonlyMap<string, { readonly action: Setting; readonly path: KeyPath }> {
  const refuse = report.refuse.bind(report);
  const { binds } = readMapping(
    project["x-flotilla"],
    ["binds", "checkpoints"],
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
