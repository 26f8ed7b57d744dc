import { setTimeout as sleep } from "node:timers/promises";
import type { UnitInfo, UnitStateInfo, UnitStatusReport } from "@flotilla/client";
import { readinessOf, runStatus } from "@flotilla/client/internal/status";
import type { Context } from "../command-context.js";

const LOOK_MS = 100;
/** How long a unit must stay up before its start counts as successful. */
const QUIET_MS = 500;
/** A start may last as long as TimeoutStartSec=; it is not watched for longer than this. */
const LIMIT_MS = 2_000;
/** A machine waits 4 s for a required unit, and then reports a failure. This bounds the wait for that. */
const MISSING_LIMIT_MS = 30_000;
/** The number of journal lines shown with a failure. */
const LINES = 3;

/**
 * Briefly watches units that were just started, so that an immediate failure is not reported as a
 * start. Returns the states of those that have one.
 */
export async function watchStarts(
  { api }: Context,
  units: readonly UnitInfo[],
): Promise<ReadonlyMap<UnitInfo, UnitStateInfo>> {
  const begin = performance.now();
  let quietSince = begin;
  let limitMs = LIMIT_MS;
  for (;;) {
    const states = newest(await api.states(), units);
    const now = performance.now();
    const all = units.map((unit) => states.get(unit));
    if (all.some(isUnderWay)) quietSince = now;
    if (all.some((state) => state?.notStarted === "missing")) limitMs = MISSING_LIMIT_MS;
    const quiet = now - quietSince >= QUIET_MS || all.every((state) => state && hasFailed(state));
    if (quiet || now - begin >= limitMs) return states;
    await sleep(LOOK_MS);
  }
}

/** Tells whether a start has no result yet. It is inactive while its machine looks for the required units. */
function isUnderWay(state: UnitStateInfo | undefined): boolean {
  if (state === undefined || state.active === "activating") return true;
  return state.active === "inactive" && readinessOf(state) === "starting";
}

/** Whether a unit failed or could not be started, for example because a dependency failed. */
export function hasFailed(state: UnitStateInfo): boolean {
  return runStatus(state) === "failed";
}

/** Returns each unit's state for its current file and machine, ignoring stale states. */
function newest(
  states: readonly UnitStateInfo[],
  units: readonly UnitInfo[],
): Map<UnitInfo, UnitStateInfo> {
  const found = new Map<UnitInfo, UnitStateInfo>();
  const byPlace = new Map(states.map((state) => [`${state.name} ${state.machine}`, state]));
  for (const unit of units) {
    const state = byPlace.get(`${unit.name} ${unit.target}`);
    if (state !== undefined && state.hash === unit.hash) found.set(unit, state);
  }
  return found;
}

/** `exit-code, status 7`, `oom-kill, killed by SIGKILL`: how a unit failed. */
export function howItFailed({ result, exitCode, exitSignal }: UnitStatusReport): string {
  if (exitSignal) return `${result}, killed by ${exitSignal}`;
  return exitCode === undefined ? result : `${result}, status ${exitCode}`;
}

/** Returns a unit's last output lines and start errors, or else the supervisor's last message. */
export function lastLines({ active, journal }: UnitStatusReport): string[] {
  const own = journal.filter(({ source }) => source !== "supervisor");
  const relevant = journal.filter(({ event }) => event === "start-failed");
  // A unit in a restart loop repeats its messages.
  const messages = new Set([...relevant, ...own].map(({ message }) => message));
  // The supervisor's last message says why it refused to start the unit.
  if (messages.size === 0 && active === "inactive") {
    return journal.slice(-1).map(({ message }) => message);
  }
  return [...messages].slice(-LINES);
}
