import {
  NEEDS,
  namedBy,
  parseUnitName,
  type StartCondition,
  type UnitModel,
} from "@flotilla/units";
import { unmetConditions, type Waiting } from "../../state/ordering/start-conditions.js";
import { needsQuorum, tieOf } from "../../state/placement/ties.js";
import { isBatch, timedRunOf } from "../../state/runs/launch.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** Returns the units of a machine that must not start without a quorum, each with the reason. */
export function leftOutOffline(
  here: readonly UnitModel[],
  view: ClusterView,
  machineId: string,
): Map<string, string> {
  const leftOut = new Map<string, string>();
  for (const model of here) {
    const reason = ownReason(model, view, machineId);
    if (reason !== undefined) leftOut.set(model.name.name, reason);
  }
  // The iteration also visits the entries that it adds.
  for (const name of leftOut.keys()) {
    for (const model of here) {
      const needs = model.container?.pod?.unit === name || namedBy(model, NEEDS).includes(name);
      if (needs && !leftOut.has(model.name.name)) leftOut.set(model.name.name, `it needs ${name}`);
    }
  }
  return leftOut;
}

function ownReason(model: UnitModel, view: ClusterView, machineId: string): string | undefined {
  if (isBatch(model) || timedRunOf(view, model.name.name)) return "it is a job";
  if (model.timer !== undefined) return "it is a timer";
  const tie = tieOf(model, view);
  if (tie !== undefined && tie.machine !== machineId) return tie.reason;
  return needsQuorum(model);
}

/**
 * Returns the WaitFor= conditions that a unit waits for without a quorum. Only the units in
 * `awaitable` count, because the state of the others cannot change before the quorum returns.
 */
export function awaitedOffline(
  model: Waiting,
  view: ClusterView,
  awaitable: readonly string[],
): StartCondition[] {
  return unmetConditions(model, view).filter(({ unit }) =>
    awaitable.some((name) => name === unit || parseUnitName(name).template === unit),
  );
}
