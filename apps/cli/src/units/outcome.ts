import { ClientError, type DesiredState, type MachineInfo, type UnitInfo } from "@flotilla/client";
import type { Context } from "../context.js";
import { CliError, errorText, INTERRUPTED, messageOf } from "../errors.js";
import { machineLegends } from "../output/machine-names.js";
import type { Outcomes } from "../output/output.js";
import { type UnitArgument, unitArgument } from "./unit-source.js";

/** What became of a unit that a command was to change, as `-o json` tells it. */
export interface UnitOutcome {
  readonly unit: string;
  /**
   * `launched`, `loaded`, `inactive` and `destroyed`: it is so by now. `triggered`: it was asked for, and not
   * waited for. `unchanged`: there was nothing to do. `unknown`: the cluster does not have it. `failed`: see `reason`.
   */
  readonly result: DesiredState | "destroyed" | "triggered" | "unchanged" | "unknown" | "failed";
  /** ID of the machine that it is on, and how that is reached. */
  readonly machine?: string;
  readonly ip?: string;
  /** Why it failed. */
  readonly reason?: string;
}

/** The context of a verb that changes units. */
export interface UnitContext extends Context {
  readonly outcomes: Pick<Outcomes<UnitOutcome>, "add">;
  /** Takes what single units failed with: it is told in the end, and keeps no others from their turn. */
  readonly failures: { push(...errors: unknown[]): void };
}

/** Runs such a verb, and tells in the end what became of each unit; rejects where one failed. */
export async function withOutcomes(
  context: Context,
  run: (context: UnitContext) => Promise<void>,
): Promise<void> {
  await using outcomes = context.output.outcomes<UnitOutcome>();
  const failures: unknown[] = [];
  try {
    await run({ ...context, outcomes, failures });
  } catch (error) {
    failures.push(error);
  }
  // The exit code is that of what failed for good, if anything did: an index of -1 is the last one of all.
  const [last] = failures.splice(failures.findLastIndex(isDefinite), 1);
  for (const each of failures) context.warn(errorText(each));
  if (last !== undefined) throw last;
}

function isDefinite(error: unknown): boolean {
  return !(error instanceof CliError && error.code === "timeout");
}

/** What an attempt at the unit that an argument names gives; undefined where that failed. */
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
    // Where no node answers, none will for the next unit either.
    if (ClientError.is(error) && error.status === undefined) throw error;
    if (error instanceof CliError && error.code === INTERRUPTED) throw error;
    failures.push(error);
    return undefined;
  }
}

/** Where a unit is; nothing for one without a machine, or that is about to lose it. */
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
