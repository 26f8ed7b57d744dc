import type { JobRun, JobRuns, RunsQuery } from "@flotilla/client";
import { nextElapseOf } from "../engine/timers/timer-past.js";
import { describeConditions, holdingConditions } from "../state/ordering/start-conditions.js";
import { modelOf } from "../state/placement/ties.js";
import { isClusterTimer } from "../state/runs/launch.js";
import { hasEnded, runOf, type UnitRun } from "../state/runs/run.js";
import { currentRunOf, type PastRun, runsOf } from "../state/runs/run-record.js";
import { startOf } from "../state/runs/stored-run.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { withTemplate } from "../state/view/topics.js";
import { sendJson } from "./http-errors.js";
import type { Router } from "./router.js";

/** The parts of the daemon that {@link runRoutes} uses. */
export interface RunRoutesOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  /** Returns why no machine takes a unit. */
  readonly unplacedReason: (unit: string) => string | undefined;
}

/** Registers the route that lists the runs of jobs. */
export function runRoutes(router: Router, options: RunRoutesOptions): void {
  router.on(
    "GET /flotilla/v1/runs",
    ({ response, query }) => {
      const selection = Object.fromEntries(query);
      sendJson(response, 200, listJobs(selection, Date.now(), options));
    },
    // Workers do not follow past runs.
    { manager: true },
  );
}

/** Returns the selected jobs with their runs, sorted by name. */
export function listJobs(query: RunsQuery, now: number, options: RunRoutesOptions): JobRuns[] {
  const { view, models } = options;
  const timersByJob = timersOf(options);
  const jobs: JobRuns[] = [];
  for (const [unit, { value }] of view.units) {
    const { model, compose, isOneOff } = models.get(unit, value);
    const timers = timersByJob.get(unit) ?? [];
    if (query.project !== undefined && compose?.project !== query.project) continue;
    if (query.unit !== undefined && ![...withTemplate(unit), ...timers].includes(query.unit)) {
      continue;
    }
    if (!model?.service || model.name.isTemplate || isOneOff) continue;

    const runs = runsOf(view, unit);
    const isOneShot = model.service.type === "oneshot" && !model.service.remainAfterExit;
    if (!isOneShot && timers.length === 0 && !runs.some(({ once }) => once)) continue;

    const times = timers.flatMap((timer) => nextElapseOf(timer, view, models, now) ?? []);
    jobs.push({
      unit,
      ...(compose && { compose }),
      ...(times.length > 0 && { nextAt: Math.min(...times) }),
      runs: model.fleet.global ? runsOnMachines(unit, options) : describeRuns(unit, runs, options),
    });
  }
  return jobs.sort((a, b) => (a.unit < b.unit ? -1 : 1));
}

/** Returns the cluster's timers, by the unit that they start. */
function timersOf({ view, models }: RunRoutesOptions): Map<string, string[]> {
  const timers = new Map<string, string[]>();
  for (const name of view.units.keys()) {
    const model = name.endsWith(".timer") ? modelOf(name, view, models) : undefined;
    if (model?.timer && isClusterTimer(model)) timers.getOrInsert(model.timer.unit, []).push(name);
  }
  return timers;
}

/** Describes a job's runs. The first is the current one, to which the unit's state applies. */
function describeRuns(unit: string, runs: readonly PastRun[], options: RunRoutesOptions): JobRun[] {
  const { view } = options;
  const present = runOf(view, unit);
  const machine = view.schedule.get(unit)?.value.machine;
  return runs.map((run, index) => {
    const reason = index === 0 ? reasonOf(unit, present, machine, options) : undefined;
    return { ...describeRun(run, present), ...(reason && { reason }) };
  });
}

/** Returns the latest run of a global job on each machine. Only those machines know them. */
function runsOnMachines(unit: string, options: RunRoutesOptions): JobRun[] {
  const { view } = options;
  const request = currentRunOf(view, unit);
  if (request === undefined) return [];

  return [...(view.states.get(unit) ?? [])].map(([machine, { value: state }]) => {
    const present = runOf(view, unit, machine);
    const reason = reasonOf(unit, present, machine, options);
    const run = { ...request, ...startOf({ machine, ...state }) };
    const end = hasEnded(present) && { endedAt: state.changedAt };
    const exit = state.run?.exit && { exitCode: state.run.exit.code };
    return { ...describeRun(run, present), ...end, ...exit, ...(reason && { reason }) };
  });
}

/** Returns why a job has not started on its machine. One that has run has an exit code instead. */
function reasonOf(
  unit: string,
  present: UnitRun,
  machine: string | undefined,
  { view, models, unplacedReason }: RunRoutesOptions,
): string | undefined {
  if (present.type !== "waiting" && present.type !== "failed") return undefined;
  if (machine === undefined) return unplacedReason(unit);

  const state = view.states.get(unit)?.get(machine)?.value;
  if (state?.notStarted === "dependency") return "a unit that it requires has failed";
  if (state?.problem?.reason !== undefined && !state.run?.exit) return state.problem.reason;
  const awaited = holdingConditions(modelOf(unit, view, models), machine, view);
  return awaited.length > 0 ? `it waits for ${describeConditions(awaited)}` : undefined;
}

/** Only the latest run can lack an outcome. It then has the status that its machine reports. */
function describeRun(run: PastRun, present: UnitRun): JobRun {
  const { cause, requestedAt, machine, startedAt, outcome } = run;
  const { result, endedAt, exitCode } = outcome ?? {};
  const reported =
    present.type === "unknown" || present.type === "created" ? "waiting" : present.type;
  return {
    cause,
    status: result ?? reported,
    ...(requestedAt !== undefined && { requestedAt }),
    ...(machine !== undefined && { machine }),
    ...(startedAt !== undefined && { startedAt }),
    ...(endedAt !== undefined && { endedAt }),
    ...(exitCode !== undefined && { exitCode }),
  };
}
