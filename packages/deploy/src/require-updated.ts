import type { Client, MachineInfo } from "@flotilla/client";
import { findUnfinishedUpdate } from "@flotilla/internal";
import { DeployError } from "./errors.js";

/** Refuses an operation, such as `stop project shop`, while a running machine is older than 0.5.0. */
export async function requireUpdated(api: Client, operation: string): Promise<void> {
  refuseOutdated(await api.machines(), operation);
}

/** Like {@link requireUpdated}, for a caller that has listed the machines. */
export function refuseOutdated(machines: readonly MachineInfo[], operation: string): void {
  const update = findUnfinishedUpdate(machines);
  if (update === undefined) return;
  throw new DeployError("update-conflict", `cannot ${operation}: ${update.reason}`, {
    hint: update.hint,
  });
}
