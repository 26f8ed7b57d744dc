import type { JobRun, JobRuns, RunsQuery } from "@flotilla/client";
import { nextElapseOf } from "../engine/timers/timer-past.js";
import { modelOf } from "../state/placement/ties.js";
import { isClusterTimer } from "../state/runs/launch.js";
import { runOf, type UnitRun } from "../state/runs/run.js";
import { type Run, runsOf } from "../state/runs/run-record.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { withTemplate } from "../state/view/topics.js";
import { sendJson } from "./http-errors.js";
import type { Router } from "./router.js";

/** The parts of the daemon that {@link runRoutes} uses. */
export interface RunRoutesOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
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
    // The cluster records no runs of a global unit, because each machine has its own.
    if (!model?.service || model.name.isTemplate || model.fleet.global || isOneOff) continue;

    const runs = runsOf(view, unit);
    const isOneShot = model.service.type === "oneshot" && !model.service.remainAfterExit;
    if (!isOneShot && timers.length === 0 && !runs.some(({ once }) => once)) continue;

    const times = timers.flatMap((timer) => nextElapseOf(timer, view, models, now) ?? []);
    const present = runOf(view, unit);
    jobs.push({
      unit,
      ...(compose && { compose }),
      ...(times.length > 0 && { nextAt: Math.min(...times) }),
      runs: runs.map((run) => describeRun(run, present)),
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

/** Only the latest run can lack an outcome. It then has the status that its machine reports. */
function describeRun(run: Run, present: UnitRun): JobRun {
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
