import { relative, resolve } from "node:path";
import type { KeyPath, Project } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { classifyBind } from "./bind-kinds.js";
import { readMapping } from "./extension.js";
import { bindVolumePrefix, labelOf } from "./names.js";
import type { Report } from "./report.js";
import type { BindPlan, ConvertOptions } from "./types.js";

interface Use {
  readonly service: string;
  readonly mount: Mount;
  readonly path: KeyPath;
}

const ACTIONS = ["upload", "pin", "host"] as const;

/** Decides the treatment of each local path that is mounted. All services get the same one. */
export async function planBinds(
  project: Project,
  { files, existingVolumes }: ConvertOptions,
  report: Report,
): Promise<ReadonlyMap<string, BindPlan>> {
  const overrides = readOverrides(project, report);
  const uses = usesBySource(project);
  const plans = new Map<string, BindPlan>();
  for (const [source, all] of uses) {
    const override = overrides.get(source);
    const isLocal = all.some(({ path }) => project.isRelativePath(path));
    if (override === undefined && !isLocal && !isInside(project.directory, source)) continue;
    const facts = await files.inspect(source);
    const shown = relative(project.directory, source).replace(/^(?!\.\.(\/|$))/, "./");
    const volume = bindVolumePrefix(project.name) + labelOf(shown.replace(/^\.\//, ""));
    const writable = all.filter(({ mount }) => !mount.read_only);
    const isSource = all.some(({ service }) => {
      const context = project.services[service]?.build?.context;
      return context !== undefined && isInside(context, source);
    });
    const writableTargets = writable.map(({ mount }) => mount.target);
    const [action, reason] =
      override !== undefined
        ? [override.action, "x-flotilla.binds says so"]
        : existingVolumes?.has(volume)
          ? (["pin", "its volume exists"] as const)
          : classifyBind({ shown, facts, writableTargets, isSource });
    const at = all[0]?.path ?? [];
    const mustExist = action === "upload" || all.some(({ mount }) => !mayCreate(mount));
    if (action !== "host" && facts?.kind === "other") {
      const hint = `to mount the machine's own, set x-flotilla.binds: { ${shown}: host }`;
      report.refuse(at, `${shown} is neither a file nor a directory`, hint);
    } else if (action !== "host" && facts === undefined) {
      if (mustExist && !existingVolumes?.has(volume)) report.refuse(at, `${shown} does not exist`);
      else if (/\.[a-z]{2,6}$/.test(shown) && !existingVolumes?.has(volume)) {
        report.warn(at, `${shown} does not exist, so it is mounted as an empty directory`);
      }
    }
    const isFile = facts?.kind === "file";
    const hasContent = isFile || (facts !== undefined && facts.entries?.length !== 0);
    const services = [...new Set(all.map(({ service }) => service))];
    plans.set(source, { source, shown, action, reason, isFile, volume, hasContent, services });
  }
  for (const [source, { path }] of overrides) {
    if (uses.has(source) || project.disabledServices.length > 0) continue;
    report.refuse(
      path,
      "no service mounts this path",
      "write it relative to the project directory",
    );
  }
  return plans;
}

/** Returns false if a bind mount's source must exist. */
export function mayCreate({ bind }: Mount): boolean {
  return bind?.create_host_path !== false;
}

function isInside(directory: string, path: string): boolean {
  return directory !== "/" && `${path}/`.startsWith(`${directory}/`);
}

function usesBySource({ services }: Project): ReadonlyMap<string, readonly Use[]> {
  const uses = new Map<string, Use[]>();
  for (const [service, { volumes = [] }] of Object.entries(services)) {
    for (const [index, mount] of volumes.entries()) {
      if (mount.type !== "bind" || mount.source === undefined) continue;
      const source = resolve(mount.source);
      const use = { service, mount, path: ["services", service, "volumes", index] };
      uses.set(source, [...(uses.get(source) ?? []), use]);
    }
  }
  return uses;
}

function readOverrides(
  project: Project,
  report: Report,
): ReadonlyMap<string, { readonly action: BindPlan["action"]; readonly path: KeyPath }> {
  const refuse = report.refuse.bind(report);
  const { binds } = readMapping(project["x-flotilla"], ["binds"], ["x-flotilla"], refuse);
  const given = readMapping(binds, undefined, ["x-flotilla", "binds"], refuse);
  const home = project.environment["HOME"] ?? "~";
  return new Map(
    Object.entries(given).flatMap(([key, value]) => {
      const path = ["x-flotilla", "binds", key];
      const action = ACTIONS.find((one) => one === value);
      const source = resolve(
        project.directory,
        key.replace(/^~(?=\/|$)/, () => home),
      );
      if (action !== undefined) return [[source, { action, path }] as const];
      refuse(path, "expected upload, pin or host");
      return [];
    }),
  );
}
