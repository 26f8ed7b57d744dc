import type { ObservedMachine } from "../observe.js";
import { isPending } from "../record-helpers.js";
import { machineStep, move } from "./machine-step.js";
import {
  duration,
  inState,
  isDelaying,
  limitsOf,
  type PoolState,
  type Step,
  serverOf,
} from "./pool-state.js";
import { BATCH_MAX, hasLasted, type Timers } from "./timers.js";

/** The time between listings while servers come or go, and otherwise. */
const LIST_BUSY_MS = 5_000;
const LIST_QUIET_MS = 60_000;
const UNKNOWN_SERVERS_MAX = 20;
/** A pool that had to grow soon after it shrank waits this many idle times before it shrinks again. */
const REGROWN_IDLE_TIMES = 6;

/**
 * Decides a pool's next step. Returns undefined if there is nothing to do now. With `hasListed`, the
 * listing counts as fresh.
 */
export function nextStep(state: PoolState, timers: Timers, hasListed = false): Step | undefined {
  const { pool, machines } = state;
  if (pool.removing && machines.length === 0) return { type: "remove-pool" };
  if (pool.removing === "keep-servers") return { type: "forget", machine: machines[0]! };
  // Growth comes first, so that a replacement is under way before the next dead machine is judged.
  const growth = grow(state, timers);
  if (!hasListed && isListingDue(state, growth)) return { type: "list" };
  if (growth !== undefined) return growth;
  for (const machine of machines) {
    const step = machineStep(machine, state, timers);
    if (step !== undefined) return step;
  }
  return removeSurplus(state) ?? removeIdle(state, timers) ?? updateStatus(state, timers);
}

/** An unanswered request blocks a slot for minutes, so a listing first shows that the provider answers. */
function isListingDue(state: PoolState, growth: Step | undefined): boolean {
  const { pool, listing, status, now } = state;
  if (isDelaying(status.callProblem, state)) return false;
  if (listing === undefined || status.callProblem !== undefined) return true;
  const isBusy = growth || pool.removing || inState(state, "creating", "joining", "deleting")[0];
  return now - listing.at >= (isBusy ? LIST_BUSY_MS : LIST_QUIET_MS);
}

/** Returns the machines that count towards the minimum. A dead one that must be kept does not. */
function usable(state: PoolState, timers: Timers): ObservedMachine[] {
  const { pool, now } = state;
  return inState(state, "creating", "joining", "ready").filter(
    ({ name }) => !hasLasted(timers, `down ${name}`, pool.downTimeoutMs, now),
  );
}

/** Returns why the pool needs another machine. */
function whyGrow(state: PoolState, timers: Timers): string | undefined {
  const { pool, forecast, now } = state;
  const { min } = limitsOf(pool);
  const count = usable(state, timers).length;
  if (count < min) return `the pool is below its minimum of ${min}`;
  if (!hasLasted(timers, "demand", pool.addDelayMs, now)) return undefined;
  const room = limitsOf(pool).max - count;
  const [first, ...others] = forecast.demand(Math.min(room, BATCH_MAX)).units;
  if (first === undefined) return undefined;
  const units = others.length === 0 ? `${first} is` : `${first} and ${others.length} more are`;
  return `${units} waiting, and would fit on new machines`;
}

function grow(state: PoolState, timers: Timers): Step | undefined {
  const { pool, status, machines } = state;
  const reason = whyGrow(state, timers);
  if (reason === undefined) return undefined;
  const { max } = limitsOf(pool);
  const leaving = inState(state, "draining").find(({ live }) => live !== undefined);
  if (leaving && inState(state, "creating", "joining", "ready").length < max) {
    return move(leaving, "ready", `it is needed again: ${reason}`);
  }
  // Servers that are being deleted count too, so `max` bounds the bill.
  if (machines.length - inState(state, "abandoned").length >= max) return undefined;
  if (status.callProblem || isDelaying(status.createProblem, state)) return undefined;
  // After a failure, one server must join before more are requested.
  if (status.createProblem && inState(state, "creating", "joining").length > 0) return undefined;
  return { type: "create", reason };
}

function removeSurplus(state: PoolState): Step | undefined {
  const { max } = limitsOf(state.pool);
  const staying = inState(state, "creating", "joining", "ready");
  if (staying.length <= max) return undefined;
  const cost = ({ live, placed }: ObservedMachine): number => (live ? 1 + placed : 0);
  const [machine] = staying
    .filter(({ protection }) => protection === undefined)
    .reverse()
    .sort((a, b) => cost(a) - cost(b));
  // An unanswered request is settled first.
  if (machine === undefined || machine.record.state === "creating") return undefined;
  const reason = state.pool.removing
    ? "the pool is being removed"
    : `the pool is above its maximum of ${max}`;
  return { ...move(machine, machine.live ? "draining" : "deleting", reason), surplus: true };
}

function removeIdle(state: PoolState, timers: Timers): Step | undefined {
  const { pool, status, now } = state;
  const up = inState(state, "ready").filter(({ live }) => live !== undefined);
  if (up.length <= limitsOf(pool).min || timers.has("demand") || !isSettled(state))
    return undefined;
  const has = (condition: "empty" | "idle", { name }: ObservedMachine): boolean =>
    hasLasted(timers, `${condition} ${name}`, pool.idleMs, now);
  const emptySince = ({ name }: ObservedMachine): number => timers.get(`empty ${name}`) ?? Infinity;
  const [empty] = up
    .reverse()
    .filter((each) => emptySince(each) < Infinity)
    .sort((a, b) => emptySince(a) - emptySince(b));
  // The machine that has been empty longest goes first: a drain would only move units to it.
  const machine = (empty ? [empty] : up.sort((a, b) => a.placed - b.placed)).find(
    (each) => has("empty", each) || (has("idle", each) && each.job === undefined),
  );
  if (machine === undefined) return undefined;
  const idle = machine.placed === 0 ? "it has been idle" : "its units have fitted elsewhere";
  const reason = `${idle} for ${duration(pool.idleMs)}`;
  return { ...move(machine, "draining", reason), status: { ...status, shrunkAt: now } };
}

/** A pool does not shrink during another change, or soon after it has grown or cancelled a drain. */
function isSettled({ pool, status, machines, now }: PoolState): boolean {
  if (
    status.callProblem ||
    now < (status.regrownAt ?? -Infinity) + REGROWN_IDLE_TIMES * pool.idleMs
  ) {
    return false;
  }
  return machines.every(({ record, placed }) => {
    if (record.state === "ready") return now - record.since >= pool.idleMs;
    return record.state === "draining" ? placed === 0 : !isPending(record);
  });
}

function updateStatus(state: PoolState, timers: Timers): Step | undefined {
  const { status, listing, machines } = state;
  const { createProblem, ...rest } = status;
  const isQuiet = inState(state, "creating", "joining", "deleting").length === 0;
  if (createProblem && isQuiet && !isDelaying(createProblem, state) && !whyGrow(state, timers)) {
    return { type: "status", status: rest };
  }
  if (listing === undefined) return undefined;
  const known = new Set(machines.map((machine) => serverOf(machine, listing)));
  const unknownServers = listing.servers
    .flatMap((server) => (known.has(server) ? [] : [server.id]))
    .sort()
    .slice(0, UNKNOWN_SERVERS_MAX);
  if (unknownServers.join() === (status.unknownServers ?? []).join()) return undefined;
  return { type: "status", status: { ...status, unknownServers } };
}
