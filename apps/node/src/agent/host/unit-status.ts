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
