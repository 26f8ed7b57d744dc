import type { ObservedMachine } from "../observe.js";
import { inState, limitsOf, type PoolState } from "./pool-state.js";

/** The most machines that one forecast tries to add. */
export const BATCH_MAX = 10;

type Condition = "demand" | `down ${string}` | `empty ${string}` | `idle ${string}`;

/**
 * The time since which each condition has been true without a break. Timers are not stored: a new
 * leader starts them again, which can only delay a decision.
 */
export type Timers = ReadonlyMap<Condition, number>;

/** Returns the timers after an observation. */
export function nextTimers(previous: Timers, state: PoolState): Timers {
  const conditions: Condition[] = [];
  if (state.forecast.demand(BATCH_MAX).machines > 0) conditions.push("demand");
  const ready = inState(state, "ready");
  const mayShrink = ready.length > limitsOf(state.pool).min;
  // Units that fitted elsewhere may have relied on the machine that is leaving.
  const isShrinking = inState(state, "draining", "stopping").length > 0;
  for (const machine of ready) {
    const { name, live, placed, busy } = machine;
    if (live === undefined) conditions.push(`down ${name}`);
    if (live === undefined || !mayShrink || !isRemovable(machine)) continue;
    if (placed === 0) conditions.push(`empty ${name}`);
    if (isShrinking || busy !== undefined) continue;
    if (placed === 0 || state.forecast.canEmpty(live.id)) conditions.push(`idle ${name}`);
  }
  return new Map(conditions.map((each) => [each, previous.get(each) ?? state.now]));
}

/** Whether a condition has been true for at least `ms`. */
export function hasLasted(timers: Timers, condition: Condition, ms: number, now: number): boolean {
  return now - (timers.get(condition) ?? Infinity) >= ms;
}

/** A machine that an operator or an update has cordoned is theirs until it is active again. */
function isRemovable({ live, protection }: ObservedMachine): boolean {
  if (live === undefined || protection !== undefined) return false;
  return live.schedulable && (live.availability ?? "active") === "active";
}
