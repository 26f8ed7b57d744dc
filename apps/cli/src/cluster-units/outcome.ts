import { ClientError, type DesiredState, type MachineInfo, type UnitInfo } from "@flotilla/client";
import { type UnitArgument, unitArgument } from "@flotilla/deploy/internal/units";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../command-context.js";
import { CliError, errorText, INTERRUPTED } from "../errors.js";
import { machineLegends } from "../output/machine-names.js";
import type { Outcomes } from "../output/output.js";

/** A command's outcome for one unit, as printed by `-o json`. */
export interface UnitOutcome {
  readonly unit: string;
  /**
   * `launched`, `loaded`, `inactive` and `destroyed`: the unit has reached that state. `triggered`:
   * the change was requested but not awaited. `unchanged`: there was nothing to do. `unknown`: the
   * unit is not in the cluster. `failed`: see `reason`.
   */
  readonly result:
    | DesiredState
    | "destroyed"
    | "reloaded"
    | "triggered"
    | "unchanged"
    | "unknown"
    | "failed";
  /** The ID of the unit's machine. `ip` is that machine's address. */
  readonly machine?: string;
  readonly ip?: string;
  /** Why it failed. */
  readonly reason?: string;
}

/** The context of a verb that changes units. */
export interface UnitContext extends Context {
  readonly outcomes: Pick<Outcomes<UnitOutcome>, "add">;
  /**
   * Collects the errors of single units. They are reported at the end, and do not stop the other
   * units.
   */
  readonly failures: { push(...errors: unknown[]): void };
}

/** Runs a command that changes units, and then reports the outcomes. Rejects if any unit failed. */
export async function withOutcomes(
  context: Context,
  run: (context: UnitContext) => Promise<void>,
): Promise<void> {
  await using outcomes = context.output.outcomes<UnitOutcome>();
  const reported: unknown[] = [];
  try {
    await run({ ...context, outcomes, failures: reported });
  } catch (error) {
    reported.push(error);
  }
  // The units of one request share its error.
  const failures = [...new Set(reported)];
  // The last error other than a timeout sets the exit code. Without one, index -1 selects the last
  // error.
  const [last] = failures.splice(failures.findLastIndex(isDefinite), 1);
  for (const each of failures) context.note(errorText(each));
  if (last !== undefined) throw last;
}

function isDefinite(error: unknown): boolean {
  return !(error instanceof CliError && error.code === "timeout");
}

/**
 * Runs an action on the unit that an argument names. If it fails, records the failure and returns
 * undefined.
 */
export async function attempt<T>(
  { outcomes, failures }: UnitContext,
  arg: string,
  run: (argument: UnitArgument) => Promise<T>,
): Promise<T | undefined> {
  let unit = arg;
  try {
    const argument = unitArgument(arg);
    unit = argument.name.name;
    return await run(argument);
  } catch (error) {
    await outcomes.add({ unit, result: "failed", reason: messageOf(error) });
    // If no node responds, the remaining units would fail too.
    if (ClientError.is(error) && error.status === undefined) throw error;
    if (error instanceof CliError && error.code === INTERRUPTED) throw error;
    failures.push(error);
    return undefined;
  }
}

/**
 * Returns a unit's machine and address. The result is empty if the unit is unscheduled or inactive.
 */
export async function placeOf(
  { api }: Context,
  { current, target }: UnitInfo,
): Promise<Pick<UnitOutcome, "machine" | "ip">> {
  if (target === undefined || current === "inactive") return {};
  return addressOf(await api.machines(), target);
}

export function addressOf(
  machines: readonly MachineInfo[],
  machine: string,
): { readonly machine: string; readonly ip?: string } {
  const ip = machines.find(({ id }) => id === machine)?.ip;
  return ip === undefined ? { machine } : { machine, ip };
}

/** Returns ` on n2` for a terminal, and fleetctl's ` on 113f16a7.../172.17.8.101` for a pipe. */
export async function placeText(
  context: Context,
  { machine, ip }: Pick<UnitOutcome, "machine" | "ip">,
): Promise<string> {
  return machine === undefined ? "" : ` on ${(await machineLegends(context))(machine, ip)}`;
}
