import type { ContainerProgress, DeploymentInfo, ServiceProgress } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { downMachines } from "../../../state/membership/roster.js";
import { readinessOf } from "../../../state/readiness.js";
import type { FeatureContext } from "../../feature.js";
import { waitingFor } from "../accept/claims.js";
import { templateOf } from "../plan/names.js";
import type { ProjectReader, ProjectUnit } from "../plan/project-reader.js";
import { isMoving } from "../plan/rollout-phase.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import { refusalsOf, refusalWarning } from "./refusals.js";

type Source = Pick<FeatureContext, "view">;

/** Describes a deployment. Without a reader, its containers are left out. */
export function describeDeployment(
  stored: StoredDeployment,
  source: Source & { readonly reader?: ProjectReader },
): DeploymentInfo {
  const { id, project, record } = stored;
  const { action, author, at, phase, failure, restores, revision, tasks = [] } = record;
  const names = new Set(tasks.flatMap(({ service }) => service || []));
  const services = [...names].map((name) => {
    const own = tasks.filter(({ service }) => service === name);
    return describeService(own, isActiveDeployment(record), source);
  });
  const { checkpointOf, versions, updates, lastWorked, undone, undo } = record;
  const awaited = waitingFor(source.view, `${project}/${id}`, record);
  const data = dataProgress(record);
  const containers = source.reader ? containersOf(stored, names, source.reader, source) : [];

  const refusals = refusalsOf(record, Date.now());
  const finalRefusals = isActiveDeployment(record) ? [] : refusals;
  const warnings = [...record.warnings, ...finalRefusals.map(refusalWarning)];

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
    ...(undone && { undone }),
    ...(refusals.length > 0 && { refusals }),
    ...(versions && { versions }),
    ...(updates && { updates }),
    ...(lastWorked && { lastWorked }),
    ...(undo && { undo }),
    ...(restores && { restores }),
    ...(revision && { revision }),
    ...(data && { data }),
    ...(checkpointOf && { checkpointOf }),
    ...(awaited && { waitingFor: awaited }),
  };
}

/** Returns the progress of a deployment's checkpoint or restore, if it has one. */
function dataProgress(record: DeploymentRecord): DeploymentInfo["data"] {
  const tasks = (record.tasks ?? []).filter(({ role }) => role === "data");
  if (tasks.length === 0 || record.hasSkippedData) return undefined;
  if (tasks.every(({ state }) => state === "done")) return "done";
  const hasFailed = tasks.some(({ state }) => state === "failed");
  return isActiveDeployment(record) && !hasFailed ? "applying" : "failed";
}

/** Sums up the tasks of one service. */
function describeService(
  tasks: TaskRecord[],
  isActive: boolean,
  { view }: Source,
): ServiceProgress {
  const { service, action, deadlineMs, patient } = tasks.at(-1) as TaskRecord;
  const wasHealthy = tasks.some((task) => task.wasHealthy);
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

/** Describes the containers of these services, in the services' order. */
function containersOf(
  stored: StoredDeployment,
  services: ReadonlySet<string>,
  reader: ProjectReader,
  source: Source,
): ContainerProgress[] {
  const order = [...services];
  const units = reader
    .units(stored.project)
    .filter(({ model }) => model?.container !== undefined || (model?.service && !model.pod))
    .filter(({ role, service, shortName }) =>
      services.has(role === "one-off" ? shortName : service),
    )
    .sort((a, b) => order.indexOf(a.service) - order.indexOf(b.service));
  const down = downMachines(source.view);
  return units.flatMap((unit) => {
    const containers = describeContainers(unit, stored, source);
    const mayStillRun = down.some(({ id }) => unit.mayRunOn?.includes(id));
    return mayStillRun ? containers.map((each) => ({ ...each, mayStillRun })) : containers;
  });
}

/** Tells whether the update of a unit cannot begin because an earlier rollout is in progress. */
function awaitsEarlierUpdate(
  { name, pod, service }: ProjectUnit,
  record: DeploymentRecord,
  { view }: Source,
): boolean {
  const task = record.tasks?.find((candidate) => candidate.service === service);
  if (!isActiveDeployment(record) || !isOneOf(task?.action, ["update", "replace"])) return false;
  // A task that has taken no step has begun no rollout of its own.
  const isAtFirstStep = task?.state === "applying" && task.step === 0;
  return isAtFirstStep && isMoving(view.rollouts.get(templateOf(pod ?? name))?.value);
}

/** Describes a unit's container or, for a global unit, that of each machine. */
function describeContainers(
  projectUnit: ProjectUnit,
  { createRevision, record }: StoredDeployment,
  { view }: Source,
): ContainerProgress[] {
  const { name: unit, shortName: name, shown, service, pod, unplaced, containers } = projectUnit;
  const waiting = awaitsEarlierUpdate(projectUnit, record, { view })
    ? "waiting for an earlier update to end"
    : undefined;

  // Find the restarts of the unit or its pod since the deployment began.
  const parts = [unit, pod ?? unit].flatMap((target) => {
    const restart = view.records.restart.get(templateOf(target));
    if (restart === undefined || restart.modRevision <= createRevision) return [];
    return restart.value.parts.filter((part) => part.unit === target && part.restarted);
  });

  return containers.map(({ status, machine, state }) => {
    const detail = status === "unplaced" ? unplaced : (state?.progress ?? waiting);
    const machineName = view.machines.get(machine ?? "")?.value.name ?? machine;
    return {
      name,
      containerName: shown,
      service,
      unit,
      status,
      ...(state && { readiness: readinessOf(state) }),
      restarts: state?.restarts ?? 0,
      ...(state && machine && machineName && { hash: state.hash, machine, machineName }),
      ...(detail && { detail }),
      ...(state?.warnings && { warnings: state.warnings }),
      ...(parts.some((part) => (part.machine ?? machine) === machine) && { restarted: true }),
    };
  });
}
