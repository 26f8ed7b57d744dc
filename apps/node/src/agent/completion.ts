import type { Compare, RequestOp } from "@flotilla/kv";
import type { JobResult, UnitStatus } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "../state/cluster-view.js";
import type { RegistryKeys } from "../state/keys.js";
import { isBatch, isFinished, launchOf } from "../state/launch.js";
import { encodeRecord } from "../state/records.js";
import { putOp, unchanged } from "../state/registry.js";
import type { UnitModels } from "../state/unit-models.js";
import type { LoadedUnit } from "./unit-worker.js";

/** Remembers for good that a unit did its work, where that is still what was asked for. */
export interface Completion {
  readonly compare: readonly Compare[];
  readonly success: RequestOp;
}

/**
 * A oneshot that has nothing more to do on this machine: whoever needs it waits no longer. That is so too
 * where its conditions did not allow it.
 */
export function isDone(
  { active, result, exitCode }: UnitStatus,
  { launch, started }: LoadedUnit,
  model: UnitModel | undefined,
): boolean {
  const isOver = launch !== undefined && started !== undefined && active === "inactive";
  if (!isOver || model?.service?.type !== "oneshot") return false;
  // One that failed at first may have been restarted since.
  return started === "done" || (result === "success" && exitCode !== undefined);
}

/** The launch that has come to its end on this machine, well or not; undefined while it goes on. */
export function endedLaunch(
  { active, willRestart = false }: UnitStatus,
  { launch, started }: LoadedUnit,
): string | undefined {
  const isDown = (active === "inactive" || active === "failed") && !willRestart;
  return isDown && started !== undefined ? launch : undefined;
}

/** How a start ended that came to nothing; undefined also where the unit has done something since. */
export function whyNotStarted(
  { stateChangedAt }: UnitStatus,
  { launch, started, startedAt = 0 }: LoadedUnit,
): JobResult | undefined {
  const isFine = started === undefined || started === "done" || started === "skipped";
  // One that lacks another unit is launched once that is there.
  const isOver = launch === undefined && started !== "missing";
  return isFine || isOver || stateChangedAt > startedAt ? undefined : started;
}

/** What the cluster has to hear of a batch unit that has just succeeded here; undefined of any other. */
export function completionOf(
  { name, active, result, exitCode, stateChangedAt: at }: UnitStatus,
  { launch }: LoadedUnit,
  context: {
    readonly view: ClusterView;
    readonly models: UnitModels;
    readonly keys: RegistryKeys;
    readonly machineId: string;
  },
): Completion | undefined {
  const { view, models, keys, machineId } = context;
  // A start that its conditions did not allow leaves no exit status.
  const succeeded = active === "inactive" && result === "success" && exitCode !== undefined;
  const unit = view.units.get(name)?.value;
  const model = succeeded && unit !== undefined ? models.get(name, unit).model : undefined;
  if (model === undefined || !isBatch(model)) return undefined;
  if (launch === undefined || launch !== launchOf(view, name) || isFinished(view, name)) {
    return undefined;
  }
  return {
    compare: [
      unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0),
      unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0),
    ],
    success: putOp(
      keys.finished(name),
      encodeRecord("finished", { launch, machine: machineId, at }),
    ),
  };
}
