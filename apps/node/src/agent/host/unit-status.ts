import type { Supervisor, UnitStatus } from "@flotilla/supervisor";

/** Returns one unit's status without its resource usage, or undefined if the unit is not loaded. */
export function unitStatus(
  supervisor: Pick<Supervisor, "list" | "peek">,
  name: string,
): UnitStatus | undefined {
  if (supervisor.peek) return supervisor.peek(name);
  return supervisor.list().find((status) => status.name === name);
}
