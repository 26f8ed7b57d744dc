import type { Compare, RequestOp } from "@flotilla/kv";
import type { JobResult, UnitStatus } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import type { RegistryKeys } from "../../state/keys.js";
import { isBatch, launchOf } from "../../state/runs/launch.js";
import { recordedRunOf, withProgress } from "../../state/runs/run-record.js";
import { completionOps } from "../../state/runs/write-run.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unchanged } from "../../state/writes/registry.js";
import { staysDown } from "../host/unit-status.js";
import type { LoadedUnit } from "../reconcile/unit-worker.js";

/**
 * Transaction parts that permanently record a unit's completion, provided that its file and desired
 * state are unchanged.
 */
export interface Completion {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/**
 * Whether a oneshot unit has finished on this machine, so that its dependents can proceed. A unit
 * that was skipped because of its conditions also counts.
 */
export function isDone(
  status: UnitStatus,
  loaded: LoadedUnit,
  model: UnitModel | undefined,
): boolean {
  const isOver = loaded.launch !== undefined && status.active === "inactive";
  if (!isOver || model?.service?.type !== "oneshot") return false;
  return loaded.started === "done" || hasSucceeded(status, loaded);
}

/**
 * Whether the unit has run successfully in this launch. Until it starts, its status is that of the
 * previous run, and shows success even after a failure, because a launch resets the result.
 */
function hasSucceeded(
  { active, result, exitCode, stateChangedAt }: UnitStatus,
  { started, startedAt = 0 }: LoadedUnit,
): boolean {
  // A unit whose first start failed may have been restarted since.
  const hasRun = started === "done" || (started !== undefined && stateChangedAt > startedAt);
  // A start that was skipped because of its conditions leaves no exit status.
  return hasRun && active === "inactive" && result === "success" && exitCode !== undefined;
}

/**
 * Returns the launch that ended on this machine, successfully or not, or undefined while it runs.
 */
export function endedLaunch(
  status: UnitStatus,
  { launch, started }: LoadedUnit,
): string | undefined {
  return staysDown(status) && started !== undefined ? launch : undefined;
}

/** Returns the result of a failed start job, or undefined if the unit has changed state since. */
export function whyNotStarted(
  { stateChangedAt }: UnitStatus,
  { launch, started, startedAt = 0 }: LoadedUnit,
): JobResult | undefined {
  const isFine = started === undefined || started === "done" || started === "skipped";
  // A unit with a missing dependency is launched once the dependency appears.
  const isOver = launch === undefined && started !== "missing";
  return isFine || isOver || stateChangedAt > startedAt ? undefined : started;
}

/**
 * Builds the completion of a batch unit that has just succeeded here. Undefined for any other unit.
 */
export function completionOf(
  status: UnitStatus,
  loaded: LoadedUnit,
  context: {
    readonly view: ClusterView;
    readonly models: UnitModels;
    readonly keys: RegistryKeys;
    readonly machineId: string;
  },
): Completion | undefined {
  const { view, models, keys, machineId } = context;
  const { name, stateChangedAt: at, startedAt } = status;
  const { launch } = loaded;
  const succeeded = hasSucceeded(status, loaded);
  const unit = view.units.get(name)?.value;
  const model = succeeded && unit !== undefined ? models.get(name, unit).model : undefined;
  if (model === undefined || !isBatch(model)) return undefined;
  const run = launch && launch === launchOf(view, name) ? recordedRunOf(view, name) : undefined;
  if (run === undefined || run.outcome?.as === "job") return undefined;

  const completed = withProgress(run, {
    hash: loaded.hash,
    machine: machineId,
    ...(startedAt && { startedAt }),
    outcome: { result: "succeeded", endedAt: at, as: "job" },
  });
  return {
    compare: [
      unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0),
      unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0),
    ],
    success: completionOps(keys, name, completed),
  };
}
