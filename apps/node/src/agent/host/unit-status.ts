import { constants } from "node:os";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";

/** Returns one unit's status without its resource usage, or undefined if the unit is not loaded. */
export function unitStatus(
  supervisor: Pick<Supervisor, "list" | "peek">,
  name: string,
): UnitStatus | undefined {
  if (supervisor.peek) return supervisor.peek(name);
  return supervisor.list().find((status) => status.name === name);
}

/** Tells whether a unit is down, and Restart= is not going to start it again. */
export function staysDown({ active, willRestart = false }: UnitStatus): boolean {
  return (active === "inactive" || active === "failed") && !willRestart;
}

/** Returns the code of a unit's last exit. A signal counts as 128 plus its number. */
export function exitCodeOf({ exitCode, exitSignal }: UnitStatus): number {
  return exitCode ?? 128 + (constants.signals[exitSignal as NodeJS.Signals] ?? 0);
}

/** Tells whether a service is down because it was stopped, as with a dependency, and has not exited by itself. */
export function wasStopped(status: UnitStatus): boolean {
  const hasExited = status.exitCode !== undefined || status.exitSignal !== undefined;
  return staysDown(status) && hasExited && !status.hasFinished;
}
