import { isDeepStrictEqual } from "node:util";
import type { Scheduler, UnitJob } from "@flotilla/scheduler";
import { parseUnitName } from "@flotilla/units";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { jobFrom } from "../../state/placement/cluster-state.js";
import { followerTie } from "../../state/placement/followed.js";
import { modelOf } from "../../state/placement/ties.js";
import type { UnitRecord } from "../../state/records.js";
import { surgeOf } from "../../state/rollouts/surge.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The parts of the daemon that a forecast reads. */
export interface ForecastSource {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/** The next file of each unit. Undefined stands for a unit that is destroyed. */
export type NextFiles = ReadonlyMap<string, UnitRecord | undefined>;

/** The machines that would run a unit. If there is none, `reason` says why. */
export interface Forecast {
  readonly machines: readonly string[];
  readonly reason?: string | undefined;
}

/**
 * Asks the scheduler where units would run with their next files. The room of their present runs counts
 * as free. The result lacks the units whose placement rules do not change, because those stay. `places` has the
 * machines that new units take over.
 */
export function forecast(
  files: NextFiles,
  places: ReadonlyMap<string, string>,
  source: ForecastSource,
): Map<string, Forecast> {
  const jobs = changedJobs(files, source);
  if (jobs.size === 0) return new Map();

  const planned = plannedMachines(jobs, places, source);
  for (const [unit, { machines }] of planned) {
    const reason = portConflictOf(unit, machines, jobs, source);
    if (reason !== undefined) planned.set(unit, { machines: [], reason });
  }
  return planned;
}

function plannedMachines(
  jobs: ReadonlyMap<string, UnitJob | undefined>,
  places: ReadonlyMap<string, string>,
  source: ForecastSource,
): Map<string, Forecast> {
  return source.planner.whatIf({ units: jobs, placements: places }, (scheduler) => {
    const plan = scheduler.plan();
    const moves = plan.actions.filter(({ type }) => type === "schedule");
    const targets = new Map(moves.map(({ unit, machine }) => [unit, machine]));
    const isAnyWaiting = plan.waiting.some((unit) => jobs.has(unit));
    const unplaced = isAnyWaiting ? scheduler.unplaced() : [];
    const reasons = new Map(unplaced.map(({ unit, reason }) => [unit, reason]));

    const forecasts = new Map<string, Forecast>();
    for (const [unit, job] of jobs) {
      if (job === undefined) continue;
      const target =
        targets.get(unit) ?? places.get(unit) ?? source.view.schedule.get(unit)?.value.machine;
      if (job.fleet.global) forecasts.set(unit, ofGlobalUnit(unit, scheduler, source.view));
      else if (reasons.has(unit)) forecasts.set(unit, { machines: [], reason: reasons.get(unit) });
      else forecasts.set(unit, { machines: target === undefined ? [] : [target] });
    }
    return forecasts;
  });
}

/** The scheduler moves no unit for a port. So ask whether its own machine would take it with its new ones. */
function portConflictOf(
  unit: string,
  machines: readonly string[],
  jobs: ReadonlyMap<string, UnitJob | undefined>,
  source: ForecastSource,
): string | undefined {
  const { view, planner } = source;
  const [job, file] = [jobs.get(unit), view.units.get(unit)?.value];
  const own = view.schedule.get(unit)?.value.machine;
  if (job === undefined || file === undefined || !machines.includes(own ?? "")) return undefined;

  const present = jobWith(unit, file, source)?.ports ?? [];
  const ports = (job.ports ?? []).filter(
    (port) => !present.some((old) => isDeepStrictEqual(old, port)),
  );
  if (ports.length === 0) return undefined;

  // The update's own extra instance has the new ports, and makes way.
  const extra = surgeOf(parseUnitName(unit).template ?? unit, view);
  const units = new Map([...jobs, [unit, { ...job, ports }]]);
  if (extra !== undefined) units.set(extra, undefined);
  const changes = { units, placements: new Map([[unit, undefined]]) };
  const verdicts = planner.whatIf(changes, (scheduler) => scheduler.explain(unit));
  const { refusals = [] } = verdicts.find(({ machine }) => machine === own) ?? {};
  return refusals.find(({ option }) => option === "Ports")?.reason;
}

function ofGlobalUnit(unit: string, scheduler: Scheduler, view: ClusterView): Forecast {
  const ids = [...view.machines.keys()];
  const machines = ids.filter((id) => scheduler.globalUnits(id).includes(unit));
  if (machines.length > 0) return { machines };

  const refusals = scheduler.explain(unit).flatMap((verdict) => verdict.refusals);
  const reasons = new Set(refusals.map(({ reason }) => reason));
  return { machines, reason: [...reasons].join("; ") };
}

function changedJobs(files: NextFiles, source: ForecastSource): Map<string, UnitJob | undefined> {
  const { view, models } = source;
  const jobs = new Map<string, UnitJob | undefined>();
  for (const [unit, file] of files) {
    const present = view.units.get(unit)?.value;
    const next = file && jobWith(unit, file, source);
    if (isDeepStrictEqual(next, present && jobWith(unit, present, source))) continue;

    // If a machine is overbooked, the newest request yields.
    jobs.set(unit, next && { ...next, requestedAt: view.revision + 1 });
    // A pod's containers get new files with it, and follow it.
    for (const { model } of modelOf(unit, view, models)?.pod?.containers ?? []) {
      if (!files.has(model.name.name)) jobs.set(model.name.name, undefined);
    }
  }
  return jobs;
}

function jobWith(
  unit: string,
  file: UnitRecord,
  { view, models }: ForecastSource,
): UnitJob | undefined {
  const job = jobFrom(unit, "launched", models.get(unit, file), view);
  if (job === undefined || job.tie !== undefined || job.fleet.global) return job;
  const tie = followerTie(unit, view, models);
  return tie === undefined ? job : { ...job, tie };
}
