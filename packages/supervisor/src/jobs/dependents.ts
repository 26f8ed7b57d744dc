import { NEEDS } from "@flotilla/units";
import type { ActiveState, JobResult } from "../types.js";
import type { DependencyGraph } from "./graph.js";
import type { OrderedJob } from "./ordering.js";
import { inverseOf } from "./relations.js";

/** Returns the units that cannot start, given a job's result and its unit's final state. */
export function dependentsLost(
  { unit, type }: OrderedJob,
  result: JobResult,
  active: ActiveState | undefined,
  graph: DependencyGraph,
): ReadonlySet<string> {
  // Units that conflict with one that failed to stop.
  if (type === "stop" && result !== "done") return graph.get(unit, "conflictedBy");
  if (type !== "start" && type !== "verify-active") return new Set();
  if (result !== "done") {
    return new Set(NEEDS.flatMap((relation) => [...graph.get(unit, inverseOf(relation))]));
  }
  // A finished oneshot started successfully, but does not satisfy Requisite=.
  const isThere = active === "active" || active === "reloading";
  return new Set(isThere ? [] : graph.get(unit, "requisiteOf"));
}
