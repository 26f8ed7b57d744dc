import { warningsOf } from "./explain/warnings.js";
import { Scheduler } from "./scheduler.js";
import type { ExplainedPlan, MachineVerdict, StateInput } from "./types.js";

/**
 * Returns the actions needed to place every wanted unit and remove all others. It applies fleet's
 * constraints, then capacity, then preferences, and breaks ties by machine ID. It is pure and
 * independent of input order. After a plan is applied, the next is empty. A {@link Scheduler}
 * returns the same plans.
 *
 * The actions are safe to apply in order. Unschedule actions come first, MachineOf= followers
 * before their leaders; then schedule actions, leaders first. Global units are not included; see
 * `globalUnitsFor`.
 *
 * @example
 * ```ts
 * const { actions, unplaced } = plan({ machines, units, placements });
 * for (const { type, unit, machine, reason } of actions) console.log(type, unit, machine, reason);
 * for (const { unit, reason } of unplaced) console.log(`${unit} has no machine: ${reason}`);
 * ```
 */
export function plan(state: StateInput): ExplainedPlan {
  const scheduler = Scheduler.of(state);
  const warnings = warningsOf(state);
  return {
    ...scheduler.plan(),
    unplaced: scheduler.unplaced(),
    ...(warnings.length > 0 && { warnings }),
  };
}

/**
 * Evaluates each machine for a unit; see {@link Scheduler.explain}.
 *
 * @example
 * ```ts
 * for (const { machine, refusals } of explain(state, "web@1.service")) {
 *   console.log(machine, refusals.map(({ reason }) => reason).join("; ") || "can run it");
 * }
 * ```
 */
export function explain(state: StateInput, unit: string): readonly MachineVerdict[] {
  return Scheduler.of(state).explain(unit);
}
