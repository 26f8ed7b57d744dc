import { isDeepStrictEqual } from "node:util";
import { recordedRunOf } from "../../state/runs/run-record.js";
import { reportOf } from "../../state/runs/stored-run.js";
import type { UnitContext } from "../unit-context.js";

/** A job starts after this many milliseconds, even if the cluster has no leader to record that. */
const RECORDING_MS_MAX = 3_000;

/**
 * Resolves once this machine's disk and the cluster have its reports of these units. A job starts only
 * then, so that neither a reboot nor a failover can repeat it. Never rejects.
 */
export async function untilRecorded(
  units: readonly string[],
  { view, runLog }: Pick<UnitContext, "view" | "runLog">,
): Promise<void> {
  const isRecorded = (unit: string): boolean => {
    // A global unit never moves, and the saved view cannot change.
    if (view.isSaved || !view.schedule.has(unit)) return true;
    const run = recordedRunOf(view, unit);
    if (run === undefined || run.outcome?.as === "job") return true;

    const [own, recorded] = [runLog.get(unit), reportOf(run)];
    const hasJobs = own?.jobs === undefined || isDeepStrictEqual(own.jobs, recorded?.jobs);
    const hasStart = own?.endsWithMachine === recorded?.endsWithMachine;
    return own?.launch === recorded?.launch && hasStart && hasJobs;
  };

  const { promise, resolve } = Promise.withResolvers<void>();
  const check = (): void => {
    if (units.every(isRecorded)) resolve();
  };
  const timer = setTimeout(resolve, RECORDING_MS_MAX);
  const stopListening = view.onChange(check);
  check();
  await Promise.all([promise, runLog.synced()]);
  clearTimeout(timer);
  stopListening();
}
