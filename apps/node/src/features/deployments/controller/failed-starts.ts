/**
 * As in Docker, a container that a command could not start stays stopped. Otherwise it would start at
 * some later time, such as when the service that has its port is restarted. A container that only lacks
 * a machine keeps waiting, and a program that has run is left to its restart policy.
 */
import type { RequestOp } from "@flotilla/kv";
import { holdingConditions } from "../../../state/ordering/start-conditions.js";
import { encodeRecord } from "../../../state/records.js";
import { newRequest } from "../../../state/units/pods.js";
import { putOp } from "../../../state/writes/registry.js";
import { templateOf } from "../plan/names.js";
import type { ProjectUnit } from "../plan/project-reader.js";
import { hasStatus } from "../plan/project-state.js";
import { isMoving } from "../plan/rollout-phase.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { TaskRecord } from "../records.js";
import { isUnprepared } from "./judge-container.js";
import type { DeploymentControllerOptions } from "./options.js";

type Source = Pick<DeploymentControllerOptions, "keys" | "view" | "models" | "planner" | "reader">;

/** Returns the containers and pods that a deployment has launched in vain, and those that wait for them. */
export function findFailedStarts(
  stored: StoredDeployment,
  tasks: readonly TaskRecord[],
  source: Source,
): ProjectUnit[] {
  // Nobody is there to repeat an automatic update.
  if (stored.record.isUnattended || !tasks.some(({ state }) => state === "failed")) return [];

  const launched = source.reader
    .units(stored.project)
    .filter((unit) => isLaunchedBy(stored, unit, source))
    .filter(({ service }) => tasks.some((task) => task.service === service));
  const failed = new Set(launched.filter((unit) => cannotStart(unit, tasks, source)));

  // The loop also visits the units that it adds.
  for (const cause of failed) {
    for (const unit of launched) {
      if (unit.pod === cause.name || waitsFor(unit, cause, source)) failed.add(unit);
    }
  }
  return [...failed];
}

/** Returns the write that withdraws a unit's start. One without a machine must not wait for one either. */
export function withdrawOp(
  { name, global, target, containers }: ProjectUnit,
  { id }: StoredDeployment,
  { keys, view }: Source,
): RequestOp {
  const state = global || target !== undefined ? "loaded" : "inactive";

  // Without a run, a container counts as created, and not as exited.
  const { run, ...known } = view.desired.get(name)?.value ?? {};
  const hasRun = containers.some(
    (container) => container.state?.container?.startedAt !== undefined,
  );
  const record = {
    ...known,
    state,
    ...(hasRun && run && { run }),
    ...newRequest(name, id),
  } as const;
  return putOp(keys.desired(name), encodeRecord("desired", record));
}

/** Replaces the hints of the tasks whose containers no longer wait for a machine. */
export function withPortHints(tasks: TaskRecord[], failed: readonly ProjectUnit[]): TaskRecord[] {
  const unplaced = failed.filter((unit) => hasStatus(unit, "unplaced"));
  const hint = "it stays stopped; free the port or publish another, and run the command again";
  return tasks.map((task) => {
    const isAffected = unplaced.some(({ service }) => service === task.service);
    return isAffected && task.failure ? { ...task, failure: { ...task.failure, hint } } : task;
  });
}

/** A unit that was launched before, and has lost its machine, must still return by itself. */
function isLaunchedBy(
  { createRevision }: StoredDeployment,
  { name, pod, role, desired }: ProjectUnit,
  { view }: Source,
): boolean {
  if (desired !== "launched" || (role !== "container" && role !== "pod")) return false;
  // A rollout in progress brings the previous version back.
  const rolledOut = [pod ?? name, templateOf(pod ?? name)];
  if (rolledOut.some((unit) => isMoving(view.rollouts.get(unit)?.value))) return false;

  const records = [view.desired.get(name), view.units.get(name)];
  return records.some((record) => record !== undefined && record.modRevision > createRevision);
}

function cannotStart(unit: ProjectUnit, tasks: readonly TaskRecord[], source: Source): boolean {
  const { name, global, containers, service } = unit;
  if (hasStatus(unit, "unplaced")) return !global && lacksOnlyPorts(name, source);

  const wasNotExecuted = tasks.some((task) => task.service === service && task.notExecuted);
  return containers.every((container) => {
    const { state, status } = container;
    if (state === undefined || (state.mainPid > 0 && !state.settingUp)) return false;
    // A container that has failed is not tried again, unless its preparation was the cause.
    const isRetried = state.restarts > 0 || status === "restarting";
    return isUnprepared(unit, container, source) || (wasNotExecuted && isRetried);
  });
}

function lacksOnlyPorts(unit: string, { planner }: Source): boolean {
  const verdicts = planner.current().explain(unit);
  return verdicts.some(
    ({ refusals }) => refusals.length > 0 && refusals.every(({ option }) => option === "Ports"),
  );
}

function waitsFor(
  { model, containers }: ProjectUnit,
  other: ProjectUnit,
  { view }: Source,
): boolean {
  return containers.every(({ machine = "" }) =>
    holdingConditions(model, machine, view).some(
      ({ unit, optional }) => !optional && unit === templateOf(other.name),
    ),
  );
}
