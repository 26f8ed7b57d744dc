import { downMachines } from "../../../state/membership/roster.js";
import { SET_UP_FAILED } from "../../../state/readiness.js";
import type { StateRecord } from "../../../state/records.js";
import { hasEnded, runOf } from "../../../state/runs/run.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Version } from "./newer-data.js";

/**
 * Tells whether the program of a file that a unit has been given may have run. It has not if the unit
 * has found no machine, or if its container could not be set up. Any doubt counts as a run.
 */
export function mayHaveRun({ unit, file }: Version, view: ClusterView): boolean {
  // A machine takes its states along when it goes down.
  if (downMachines(view).length > 0) return true;

  const states = [...(view.states.get(unit)?.values() ?? [])].map(({ value }) => value);
  const own = states.filter(({ hash }) => hash === file.hash);
  if (own.length > 0) return !own.every(isUnstarted);

  const wasPlaced = view.schedule.has(unit) || view.failures.has(unit) || states.length > 0;
  return wasPlaced || hasEnded(runOf(view, unit));
}

/** A script that has migrated the data may end with 126 or 127 too, so those codes prove nothing. */
function isUnstarted({ container, mainPid }: StateRecord): boolean {
  if (container === undefined || mainPid > 0) return false;
  const { startedAt, exitCode } = container;
  return startedAt === undefined && (exitCode === undefined || SET_UP_FAILED.includes(exitCode));
}
