import type { RunReport } from "../kinds/runs.js";
import type { GuardedWrite } from "../writes/guarded-writes.js";
import { launchOf } from "./launch.js";
import { recordedRunOf, withProgress } from "./run-record.js";
import { progressIn, reportOf } from "./stored-run.js";
import { type RunStore, updateRun } from "./write-run.js";

/** Docker reports this code for a container that was running when its host went down. */
export const INTERRUPTED: NonNullable<RunReport["exit"]> = {
  code: 255,
  failed: true,
  interrupted: true,
};

/** Returns a report after its machine has gone down. That ends its run, unless it resumes, and its jobs. */
export function asInterrupted({ endsWithMachine, ...report }: RunReport): RunReport {
  const jobs = Object.entries(report.jobs ?? {}).map(
    ([job, { isRunning: _isRunning, ...entry }]) => [job, entry] as const,
  );
  return {
    ...report,
    ...(endsWithMachine && { exit: INTERRUPTED }),
    ...(report.jobs && { jobs: Object.fromEntries(jobs) }),
  };
}

/**
 * Returns the write that ends a run whose machine is lost or is shutting down, unless the unit resumes
 * after that. It belongs in the transaction that takes the unit off the machine, or the next one would
 * repeat the run.
 */
export function interruptRun(
  store: RunStore,
  unit: string,
  machine: string,
): GuardedWrite | undefined {
  const { view } = store;
  const run = recordedRunOf(view, unit);
  if (run === undefined || run.outcome?.as === "job") return undefined;
  if (view.machines.get(machine)?.value.schedulable) return undefined;

  const report = view.states.get(unit)?.get(machine)?.value.run ?? reportOf(run);
  if (report === undefined || report.launch !== launchOf(view, unit)) return undefined;

  const hasRunningJob = Object.values(report.jobs ?? {}).some(({ isRunning }) => isRunning);
  if (!hasRunningJob && !(report.endsWithMachine && report.machine === machine)) return undefined;
  return updateRun(store, unit, withProgress(run, progressIn(asInterrupted(report))));
}
