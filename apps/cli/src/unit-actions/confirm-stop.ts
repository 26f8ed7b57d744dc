import type { DownMachine, UnitInfo } from "@flotilla/client";
import { unconfirmedStops } from "@flotilla/client/internal";
import type { Context } from "../command-context.js";
import { failIfUndone } from "../projects/undone.js";

/** A unit as it was before its stop, which can take it from a machine that still runs it. */
export type StoppedUnit = Pick<UnitInfo, "name" | "mayRunOn">;

/** Throws if a machine that is down may still run a unit. */
export function confirmStop(
  context: Context,
  { name, mayRunOn: machines = [] }: StoppedUnit,
  down: readonly DownMachine[],
): void {
  const reach = { name, unit: name, machines, isReported: false };
  failIfUndone(context, unconfirmedStops([reach], down));
}
