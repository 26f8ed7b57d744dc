import { NEEDS, namedBy } from "@flotilla/units";
import { retryAt } from "../engine/retries/next-retry.js";
import { nextElapseOf } from "../engine/timers/timer-past.js";
import { awaitedDependencies } from "../state/ordering/dependencies.js";
import {
  completedJobsBefore,
  describeConditions,
  unmetConditions,
} from "../state/ordering/start-conditions.js";
import { stoppedDependency } from "../state/ordering/stopped-dependency.js";
import { fileOn } from "../state/rollouts/file-on.js";
import { isClusterTimer, launchOf } from "../state/runs/launch.js";
import { isCompletedJob, runOf } from "../state/runs/run.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { describeUnreadable, unreadableOfUnit } from "../state/view/unreadable.js";

/**
 * Explains a unit's state if placement is not the reason: for example, it completed, failed or is
 * waiting to elapse.
 */
export function explainState(
  name: string,
  view: ClusterView,
  models: UnitModels,
): string | undefined {
  const unreadable = unreadableOfUnit(view, name);
  if (unreadable !== undefined) return describeUnreadable(unreadable);
  const launch = launchOf(view, name);
  const unit = view.units.get(name)?.value;
  const model = unit && models.get(name, unit).model;
  if (launch === undefined || model === undefined) return undefined;
  const run = runOf(view, name);
  if (isCompletedJob(run)) return `it completed on ${run.machine} at ${time(run.at)}`;
  const failure = view.failures.get(name)?.value;
  if (failure?.launch === launch) {
    const times = failure.count === 1 ? "once" : `${failure.count} times in a row`;
    const next =
      failure.waitsOn === undefined ? "" : `; the next retry is at ${time(retryAt(failure))}`;
    return `it failed on a machine ${times}${next}`;
  }
  const awaited = awaitedBy(name, view, models);
  if (awaited !== undefined) return awaited;
  const timer = view.timers.get(name)?.value;
  if (timer?.launch !== launch || model.timer === undefined || !isClusterTimer(model))
    return undefined;
  const starts = model.timer.unit;
  if (!view.units.has(starts)) return `it starts ${starts}, which is not in the cluster`;
  const next = nextElapseOf(name, view, models, Date.now());
  if (next !== undefined) return `it elapses next at ${time(next)}`;
  const bases = model.timer.triggers.map(({ base }) => base);
  if (bases.includes("unit-inactive")) return `it waits for ${starts} to finish`;
  if (bases.includes("unit-active")) return `it waits for the first start of ${starts}`;
  return "it will not elapse again";
}

/** Describes the dependencies that keep a loaded unit from starting. */
export function awaitedBy(name: string, view: ClusterView, models: UnitModels): string | undefined {
  const { needed = [], earlier = [] } = awaitedDependencies(name, view, models) ?? {};
  if (needed.length > 0)
    return `it requires ${needed.join(", ")}, which must be active on another machine`;
  if (earlier.length > 0) return `it waits until ${earlier.join(", ")} is active`;
  for (const [machine, { value }] of view.states.get(name) ?? []) {
    const file = fileOn(view, name, machine);
    const model = file && models.get(name, file).model;
    const isBlocked = model !== undefined && !value.launched && launchOf(view, name) !== undefined;
    const stopped = isBlocked && stoppedDependency(name, view, models);
    if (stopped) return `it requires ${stopped}, which was stopped`;
    const waiting = isBlocked ? [model, ...completedJobsBefore(model, view, models)] : [];
    const unmet = waiting.flatMap((one) => unmetConditions(one, view));
    if (unmet.length > 0) return `it waits for ${describeConditions(unmet)}`;
    if (value.notStarted !== "missing") continue;
    const required = model === undefined ? [] : namedBy(model, NEEDS);
    const missing = required.filter((other) => view.states.get(other)?.has(machine) !== true);
    return `it requires ${missing.join(", ") || "a unit"}, which is neither loaded on its machine nor active in the host's systemd`;
  }
  return undefined;
}

function time(ms: number): string {
  return new Date(ms).toISOString().replace(/^(.*)T(.*)\..*$/, "$1 $2 UTC");
}
