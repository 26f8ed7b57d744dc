import { findUnfinishedUpdate } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";

/** Refuses an operation, such as `restore a backup`, while a running machine is older than 0.5.0. */
export function requireUpdated(view: Pick<ClusterView, "machines">, operation: string): void {
  const machines = [...view.machines.values()].map((entry) => entry.value);
  requireUpdatedMachines(machines, operation);
}

/** Like {@link requireUpdated}, for an operation in which only these machines take part. */
export function requireUpdatedMachines(
  machines: readonly Records["machine"][],
  operation: string,
): void {
  const update = findUnfinishedUpdate(machines);
  if (update === undefined) return;
  throw new NodeError("update-conflict", `cannot ${operation}: ${update.reason}`, {
    hint: update.hint,
  });
}
