import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { BackupContext } from "../context.js";
import type { RunTask } from "../machine/tasks.js";
import type { Operations } from "./operations.js";

/** The parts with which a manager directs operations. */
export interface Director extends BackupContext {
  readonly operations: Operations;
  readonly runTask: RunTask;
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/** Returns the IDs, or their beginnings, of the snapshots that lack files. */
export function incompleteSnapshots(view: ClusterView): string[] {
  return [...view.records.backupResult.values()].flatMap(({ value }) => value.incomplete ?? []);
}
