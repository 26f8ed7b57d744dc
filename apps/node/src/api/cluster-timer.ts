import type { UnitStatusReport } from "@flotilla/client";
import { NodeError } from "../errors.js";
import { isClusterTimer } from "../state/runs/launch.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { explainState } from "./explain-state.js";
import type { UnitReader } from "./unit-info.js";

export interface ClusterTimerOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly reader: UnitReader;
}

/**
 * Builds the status of a cluster-wide timer from the view, since no machine loads it. Undefined for
 * other units, and for a timer that is not waiting to elapse.
 */
export function clusterTimerStatus(
  name: string,
  { view, models, reader }: ClusterTimerOptions,
): UnitStatusReport | undefined {
  const state = reader.timer(name);
  if (state === undefined) return undefined;
  const { hash: _hash, ...rest } = state;
  return {
    ...rest,
    ip: view.machines.get(state.machine)?.value.ip ?? "",
    description: reader.info(name)?.description ?? "",
    result: "success",
    statusText: explainState(name, view, models) ?? "",
    journal: [],
  };
}

/**
 * Throws NodeError `not-found` for a cluster-wide timer: no machine runs it, so it has no journal
 * and cannot be restarted.
 */
export function refuseClusterTimer(
  name: string,
  lacks: "journal" | "restart",
  { view, models }: ClusterTimerOptions,
): void {
  const unit = view.units.get(name)?.value;
  const model = unit && models.get(name, unit).model;
  if (model?.timer === undefined || !isClusterTimer(model)) return;
  const hints = {
    journal:
      `flotilla journal ${model.timer.unit} shows the logs of the unit that it starts; ` +
      `flotilla status ${name} shows its schedule`,
    restart: `flotilla stop ${name}, then flotilla start ${name}`,
  };
  throw new NodeError(
    "not-found",
    `${name} is a cluster-wide timer and does not run on a machine`,
    {
      hint: hints[lacks],
    },
  );
}
