import {
  type ContainerProgress,
  type DeploymentInfo,
  isActiveDeployment,
  type ServiceProgress,
} from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { FeatureContext } from "../../feature.js";
import { waitingFor } from "../accept/claims.js";
import { templateOf } from "../plan/names.js";
import type { ProjectReader } from "../plan/project-reader.js";
import { isMoving } from "../plan/rollout-phase.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { TaskRecord } from "../records.js";

type Source = Pick<FeatureContext, "view">;

/** Describes a deployment. Without a reader, its containers are left out. */
export function describeDeployment(
  stored: StoredDeployment,
  source: Source & { readonly reader?: ProjectReader },
): DeploymentInfo {
  const { id, project, record } = stored;
  const { action, author, at, phase, failure, warnings, restores, revision, tasks = [] } = record;
  const names = new Set(tasks.flatMap(({ service }) => service || []));
  const services = [...names].map((name) => {
    const own = tasks.filter(({ service }) => service === name);
    return describeService(own, isActiveDeployment(record), source);
  });
  const { checkpointOf, versions } = record;
  const awaited = waitingFor(source.view, `${project}/${id}`, record);
  const states = tasks.flatMap(({ role, state }) => (role === "data" ? state : []));
  const pending = isActiveDeployment(record) && !states.includes("failed") ? "applying" : "failed";
  const data = states.every((state) => state === "done") ? "done" : pending;
  const containers = source.reader ? containersOf(stored, names, source.reader, source) : [];
  return {
    id,
    project,
    action,
    author,
    at,
    phase,
    services,
    containers,
    warnings,
    ...(failure && { failure }),
    ...(versions && { versions }),
    ...(restores && { restores }),
    ...(revision && { revision }),
    ...(states.length > 0 && { data }),
    ...(checkpointOf && { checkpointOf }),
    ...(awaited && { waitingFor: awaited }),
  };
}

function describeService(
  tasks: TaskRecord[],
  isActive: boolean,
  { view }: Source,
): ServiceProgress {
  const { service, action, deadlineMs, patient } = tasks.at(-1) as TaskRecord;
  const wasHealthy = tasks.some((one) => one.wasHealthy);
  const common = {
    service,
    action,
    deadlineMs,
    ...(patient && { patient }),
    ...(wasHealthy && { wasHealthy }),
  };
  const failed = tasks.find(({ failure }) => failure);
  if (failed?.failure) return { ...common, state: failed.state, failure: failed.failure };
  if (tasks.every(({ state }) => state === "done")) return { ...common, state: "done" };
  if (!isActive || tasks.some(({ state }) => state === "skipped")) {
    return { ...common, state: "skipped" };
  }
  if (tasks.every(({ state }) => state === "waiting")) return { ...common, state: "waiting" };
  const isReverting = tasks.some(({ unit = "", state }) => {
    const { phase, failure } = view.rollouts.get(unit)?.value ?? {};
    return state === "applying" && phase === "reverting" && failure !== undefined;
  });
  return { ...common, state: isReverting ? "reverting" : "applying" };
}

function containersOf(
  { project, createRevision, record }: StoredDeployment,
  services: ReadonlySet<string>,
  reader: ProjectReader,
  { view }: Source,
): ContainerProgress[] {
  const order = [...services];
  const units = reader
    .units(project)
    .filter(({ model }) => model?.container !== undefined)
    .filter(({ role, service, shown }) => services.has(role === "one-off" ? shown : service))
    .sort((a, b) => order.indexOf(a.service) - order.indexOf(b.service));
  return units.flatMap(({ name: unit, shown: name, service, pod, unplaced, containers }) => {
    const parts = [unit, pod ?? unit].flatMap((one) => {
      const restart = view.records.restart.get(templateOf(one));
      const isOwn = restart !== undefined && restart.modRevision > createRevision;
      return isOwn ? restart.value.parts.filter((part) => part.unit === one && part.restarted) : [];
    });
    // A task that has taken no step has begun no rollout of its own.
    const task = record.tasks?.find((one) => one.service === service);
    const isHeld =
      isActiveDeployment(record) &&
      isOneOf(task?.action, ["update", "replace"]) &&
      task?.state === "applying" &&
      task.step === 0 &&
      isMoving(view.rollouts.get(templateOf(pod ?? unit))?.value);
    const held = isHeld ? "waiting for an earlier update to end" : undefined;
    return containers.map(({ status, machine, state }) => {
      const detail = status === "unplaced" ? unplaced : (state?.progress ?? held);
      const machineName = view.machines.get(machine ?? "")?.value.name ?? machine;
      return {
        name,
        service,
        unit,
        status,
        restarts: state?.restarts ?? 0,
        ...(state && machine && machineName && { hash: state.hash, machine, machineName }),
        ...(detail && { detail }),
        ...(state?.warnings && { warnings: state.warnings }),
        ...(parts.some((part) => (part.machine ?? machine) === machine) && { restarted: true }),
      };
    });
  });
}
