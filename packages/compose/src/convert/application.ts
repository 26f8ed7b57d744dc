/** Describes a Compose project to the planner of mounts, and reports its diagnostics at Compose's keys. */
import { resolve } from "../local-path.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Mount, Service } from "../model/service.js";
import type { Origin } from "../mounts/diagnostics.js";
import type { Application, MountingService, RequestedMount } from "../mounts/inputs.js";
import { MountPlan } from "../mounts/mount-plan.js";
import { type ProjectContext, replicasOf } from "./context.js";
import { isPopulated } from "./driver-options.js";
import { readMapping } from "./extension.js";
import { Report } from "./report.js";
import { type ServiceMounts, serviceMounts } from "./service-mounts.js";
import { COMPOSE_TERMS } from "./terms.js";

type Inputs = Pick<ProjectContext, "project" | "options" | "mounts" | "deployed" | "report">;

/** Decides the treatment of a project's paths. */
export async function planProjectMounts(inputs: Inputs): Promise<MountPlan> {
  const { project, options, mounts, deployed, report } = inputs;
  const { wholeProject: whole } = options;
  const settings = readSettings(project, report);
  const application: Application = {
    name: project.name,
    directory: project.directory,
    services: servicesOf(project, mounts),
    settings: settings.map(([path, treatment]) => ({ source: sourceOf(project, path), treatment })),
    settingsKey: COMPOSE_TERMS.settingsKey,
    isPartial: project.disabledServices.length > 0,
    allMounts: whole && servicesOf(whole, serviceMounts(whole, new Report(whole))),
    deployed,
  };
  const plan = await MountPlan.of(application, options);

  function keyOf(origin: Origin): KeyPath {
    if (origin.type === "setting") return ["x-flotilla", "binds", settings[origin.index]![0]];
    const [, path] = mounts.get(origin.service)![origin.index]!;
    return ["services", origin.service, ...path];
  }
  for (const diagnostic of plan.diagnostics) report.add(keyOf(diagnostic.origin), diagnostic);
  return plan;
}

function servicesOf(project: Project, mounts: ServiceMounts): Map<string, MountingService> {
  const services = new Map<string, MountingService>();
  for (const [name, own] of mounts) {
    const service = project.services[name]!;
    const { autoscale } = (service["x-flotilla"] ?? {}) as { autoscale?: unknown };
    services.set(name, {
      mounts: own.map(([mount, path]) => requested(project, mount, ["services", name, ...path])),
      needsSeveralMachines: needsSeveralMachines(service),
      isScaled: replicasOf(service) > 1 || autoscale !== undefined,
      buildContext: service.build?.context,
    });
  }
  return services;
}

function requested(project: Project, mount: Mount, path: KeyPath): RequestedMount {
  const { type, source, target, read_only: readOnly = false, bind } = mount;
  return {
    source: type === "bind" ? resolve(source ?? "") : undefined,
    target,
    readOnly,
    isRelative: project.isRelativePath(path),
    homePath: project.homePath?.(path),
    mayCreate: bind?.create_host_path !== false,
    isPopulated: isPopulated(mount),
  };
}

function needsSeveralMachines(service: Service): boolean {
  const { deploy, ports = [] } = service;
  const isExclusive =
    deploy?.placement.max_replicas_per_node === 1 ||
    ports.some(({ published = "" }) => /^[1-9]\d*$/.test(published));
  return deploy?.mode === "global" || (isExclusive && replicasOf(service) > 1);
}

/** Returns the entries of `x-flotilla.binds`. */
function readSettings(project: Project, report: Report): [path: string, treatment: unknown][] {
  const refuse = report.refuse.bind(report);
  const keys = ["auto-update", "binds", "checkpoints"];
  const { binds } = readMapping(project["x-flotilla"], keys, ["x-flotilla"], refuse);
  return Object.entries(readMapping(binds, undefined, ["x-flotilla", "binds"], refuse));
}

/** Makes a key of `x-flotilla.binds` absolute. */
function sourceOf({ directory, environment }: Project, path: string): string {
  const home = environment["HOME"] ?? environment["USERPROFILE"] ?? "~";
  const expanded = path.replace(/^~(?=\/|$)/, () => home);
  return resolve(directory, expanded);
}
