import type { UnitInfo, UnitStateInfo, UnitStatusReport } from "@flotilla/client";
import { consequence, harmless } from "@flotilla/client/internal";
import { startObstacleOf } from "@flotilla/client/internal/status";
import {
  attempt,
  placeOf,
  placeText,
  type UnitContext,
  type UnitOutcome,
} from "../cluster-units/outcome.js";
import { hasFailed, howItFailed, lastLines, watchStarts } from "../cluster-units/settle.js";
import { isPreparing, isStarting, untilPast } from "../cluster-units/start-progress.js";
import type { WaitOptions } from "../cluster-units/wait.js";
import { CliError } from "../errors.js";
import { failIfUndone } from "../projects/undone.js";

/**
 * Reports the units that were started. Unlike fleetctl, it treats a unit that fails immediately as
 * an error. Only --wait waits for a slow start, because a job may run for hours.
 */
export async function reportStarts(
  context: UnitContext,
  units: readonly UnitInfo[],
  options: WaitOptions = {},
): Promise<void> {
  if (units.length === 0) return;
  const { states, givenUp } = await awaitStarts(context, units, options);
  const places = new Map<string, { where: Pick<UnitOutcome, "machine" | "ip">; on: string }>();
  for (const unit of units.filter((each) => !givenUp.has(each))) {
    const { name } = unit;
    const key = `${unit.target} ${unit.current}`;
    if (!places.has(key)) {
      const where = await placeOf(context, unit);
      places.set(key, { where, on: await placeText(context, where) });
    }
    const { where, on } = places.get(key)!;
    const state = states.get(unit);
    if (state !== undefined && hasFailed(state)) {
      context.failures.push(
        await failure(context, { unit: name, result: "failed", ...where }, state),
      );
      continue;
    }
    const text = `Unit ${name} launched${on}\n`;
    await context.outcomes.add({ unit: name, result: "launched", ...where }, text);
    if (state?.sub === "auto-restart" || (state?.sub === "preparing" && state.restarts > 0)) {
      await reportRestarts(context, state);
    } else if (state !== undefined && (await isStarting(context, state))) {
      context.warn(
        harmless(`WARNING: unit ${name} is still starting, and may yet fail; --wait waits for it`),
      );
    }
  }
}

/** Returns the units' states after the wait, and the units for which it has timed out. */
async function awaitStarts(
  context: UnitContext,
  units: readonly UnitInfo[],
  options: WaitOptions,
): Promise<{ states: ReadonlyMap<UnitInfo, UnitStateInfo>; givenUp: ReadonlySet<UnitInfo> }> {
  const isAwaited = options.isThorough ? isStarting : isPreparing;
  const first = await watchStarts(context, units);
  const givenUp = new Set<UnitInfo>();
  const awaited = new Map<UnitInfo, UnitStateInfo>();
  for (const [unit, state] of first) if (await isAwaited(context, state)) awaited.set(unit, state);
  for (const [unit, state] of awaited) {
    const isOver = await attempt(context, unit.name, () =>
      untilPast(context, isAwaited, state, options).then(() => true),
    );
    if (!isOver) givenUp.add(unit);
  }
  const states = givenUp.size < awaited.size ? await watchStarts(context, units) : first;
  return { states, givenUp };
}

/** Fails for a unit that is between two restarts, unless it has exited successfully, as a loop of runs does. */
async function reportRestarts(context: UnitContext, state: UnitStateInfo): Promise<void> {
  const { name, machine, restarts, sub } = state;
  const report = await reportOf(context, name, machine);
  // The next attempt resets the result.
  const hasResult = report !== undefined && report.result !== "success";
  if (!hasResult && report?.sub === "auto-restart" && sub === "auto-restart") return;

  const how = hasResult ? `: ${howItFailed(report)}` : "";
  const message = `unit ${name} keeps exiting; restarted ${restarts} times so far${how}`;
  const hint = `Flotilla keeps trying; see flotilla status ${name}`;
  const details = report === undefined ? [] : lastLines(report);
  try {
    failIfUndone(context, [consequence("crashing", name, message, hint)], details);
  } catch (error) {
    context.failures.push(error);
  }
}

async function reportOf(
  { api }: UnitContext,
  unit: string,
  machine: string,
): Promise<UnitStatusReport | undefined> {
  return (await api.status(unit)).find((each) => each.machine === machine);
}

async function failure(
  context: UnitContext,
  outcome: UnitOutcome,
  state: UnitStateInfo,
): Promise<CliError> {
  const { active, notStarted, machine } = state;
  const { unit } = outcome;
  const report = await reportOf(context, unit, machine);
  const reported = report === undefined ? "its machine does not answer" : howItFailed(report);
  const how = startObstacleOf(state) ?? reported;
  const where = await placeText(context, outcome);
  const [what, reason] =
    active === "failed" ? [`failed${where}`, how] : [`was not started${where}`, notStarted ?? how];
  await context.outcomes.add({ ...outcome, reason });
  return new CliError(`${unit} ${what}: ${reason}`, {
    code: "unit-failed",
    details: report === undefined ? [] : lastLines(report),
    hint:
      notStarted === "missing"
        ? "start the required unit, in the cluster or with systemctl on that machine; this unit then starts by itself"
        : `see flotilla status ${unit} for details; flotilla restart ${unit} tries again`,
  });
}
