import type { Explanation } from "@flotilla/client";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { withMachines } from "./forecast.js";
import { forecastInput } from "./forecast-input.js";
import { isPending, machinesOfPool, type Pool, problemsOf } from "./record-helpers.js";

const NEW_MACHINE = "(new 1)";

/** Returns what each pool does about a waiting unit, and why. */
export function explainPools(
  unit: string,
  view: ClusterView,
  planner: ClusterPlanner,
): NonNullable<Explanation["pools"]> {
  return [...view.records.pool]
    .filter(([, { value }]) => value.removing === undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([pool, { value }]) => ({ pool, reason: reasonOf(unit, pool, value, view, planner) }));
}

function reasonOf(
  unit: string,
  name: string,
  pool: Pool,
  view: ClusterView,
  planner: ClusterPlanner,
): string {
  const { scheduler, machines, model, isFailing } = forecastInput(name, view, planner);
  if (isFailing(unit)) return "adds no machine for a unit that keeps failing";
  const added = [{ ...model, id: NEW_MACHINE }];
  const verdicts = withMachines(scheduler, machines, added, () => scheduler.explain(unit));
  const { refusals = [] } = verdicts.find(({ machine }) => machine === NEW_MACHINE) ?? {};
  if (refusals.length > 0) {
    return `a new machine would not fit it: ${refusals.map(({ reason }) => reason).join("; ")}`;
  }
  const own = machinesOfPool(name, view).filter(([, { state }]) => state !== "abandoned");
  const pending = own.flatMap(([machine, record]) => (isPending(record) ? [machine] : []));
  if (pending.length > 0) return `a new machine would fit it; waiting for ${pending.join(", ")}`;
  if (own.length >= pool.max) {
    return `a new machine would fit it, but the pool has its maximum of ${pool.max}`;
  }
  const [problem] = problemsOf(name, view);
  if (problem !== undefined) return `a new machine would fit it, but ${problem.message}`;
  return `a new machine would fit it; one is added after ${pool.addDelayMs / 1_000} s of waiting`;
}
