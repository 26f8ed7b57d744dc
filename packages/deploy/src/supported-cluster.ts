import type { MachineInfo } from "@flotilla/client";
import { findOutdatedMachines } from "@flotilla/internal";
import { DeployError } from "./errors.js";

/**
 * Refuses an operation, such as `deploy project shop`, while a running machine has an unsupported release.
 * A deployment needs this check, because it uploads files and creates volumes before a manager can refuse it.
 */
export function requireSupported(machines: readonly MachineInfo[], operation: string): void {
  const outdated = findOutdatedMachines(machines);
  if (outdated === undefined) return;
  throw new DeployError("update-conflict", `cannot ${operation}: ${outdated.reason}`, {
    hint: outdated.hint,
  });
}
