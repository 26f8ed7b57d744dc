import type { Action } from "@flotilla/scheduler";
import type { UnitModel } from "@flotilla/units";
import type { ClusterPlanner } from "../../state/cluster-planner.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { heldBackBy } from "../../state/dependencies.js";
import { isBatch } from "../../state/launch.js";
import type { StateRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/unit-models.js";
import type { Controller } from "../engine.js";

export interface DrainControllerOptions {
  readonly view: ClusterView;
  readonly planner: ClusterPlanner;
  readonly models: UnitModels;
  /** Writes scheduler actions in the same way as a plan's. */
  readonly carryOut: (actions: readonly Action[], leadership: number) => Promise<void>;
  /** Milliseconds since the epoch; the machine's clock by default. */
  readonly now?: () => number;
}

/** A unit that is not up after this many milliseconds no longer delays a drain. */
const START_TIMEOUT_MS = 300_000;

/** Moves units off draining machines, with the requested concurrency. */
export class DrainController implements Controller {
  readonly #options: DrainControllerOptions;
  /** The time at which each starting unit was first seen. */
  #seen: ReadonlyMap<string, number> = new Map();

  constructor(options: DrainControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<undefined> {
    const { view, planner, carryOut } = this.#options;
    const draining = [...view.machines].filter(
      ([, { value }]) => value.availability === "draining",
    );
    const limits = draining.map(([, { value }]) => value.atOnce ?? 1);
    // A machine may stay drained for long, and counting the moves reads every unit of the cluster.
    if (draining.every(([id]) => view.scheduledOn(id).size === 0)) {
      this.#seen = new Map();
      return;
    }
    await carryOut(planner.current().drain(Math.min(...limits), this.#inProgress()), leadership);
  }

  /** Counts the launched units that are not up yet, except those that have timed out. */
  #inProgress(): number {
    const { view, models, now = Date.now } = this.#options;
    const time = now();
    const seen = new Map<string, number>();
    let count = 0;
    for (const [unit, { value }] of view.units) {
      if (view.desired.get(unit)?.value.state !== "launched") continue;
      const { model } = models.get(unit, value);
      if (model?.fleet.global) continue;
      const machine = view.schedule.get(unit)?.value.machine;
      const states = view.states.get(unit);
      // Units that wait for a placement or for a required unit do not delay the drain.
      if ((heldBackBy(unit, view, models)?.needed.length ?? 0) > 0) continue;
      const beside = (other: string): StateRecord | undefined =>
        machine === undefined ? undefined : view.states.get(other)?.get(machine)?.value;
      const state = beside(unit);
      const isComing =
        machine === undefined ? states !== undefined : state === undefined || starts(state, model);
      if (!isComing || (state !== undefined && waits(state, model, beside))) continue;
      const first = this.#seen.get(unit) ?? time;
      seen.set(unit, first);
      // An inactive unit's `changedAt` may be much older than its launch.
      const changedAt =
        state === undefined || state.active === "inactive" ? first : state.changedAt;
      if (time - Math.min(first, changedAt) < START_TIMEOUT_MS) count++;
    }
    this.#seen = seen;
    return count;
  }
}

/** Whether a unit is still starting. Crash loops and running batch jobs do not count. */
function starts(
  { launched, active, sub, ended, notStarted, health }: StateRecord,
  model: UnitModel | undefined,
): boolean {
  if (active === "inactive" && notStarted !== undefined) return false;
  if (!launched) return true;
  if (active === "inactive") return ended === undefined;
  if (active === "activating") {
    return sub !== "auto-restart" && !(model !== undefined && isBatch(model));
  }
  return active === "active" && health === "starting";
}

/**
 * Whether a unit's start waits for another unit on its machine. That unit is counted instead,
 * unless it is a batch job.
 */
function waits(
  { launched, active }: StateRecord,
  model: UnitModel | undefined,
  beside: (unit: string) => StateRecord | undefined,
): boolean {
  if (!launched || active !== "inactive" || model === undefined) return false;
  return model.unit.after.some((other) => {
    const state = beside(other);
    return state?.launched === true && starts(state, undefined);
  });
}
