import type { ObservedMachine } from "../../pools/observe.js";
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
  if (count < min) return `the pool has ${count} of at least ${min} machines`;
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
    : `the pool has ${staying.length} machines, and its maximum is ${max}`;
  return { ...move(machine, machine.live ? "draining" : "deleting", reason), surplus: true };
}

function removeIdle(state: PoolState, timers: Timers): Step | undefined {
  const { pool, status, machines, now } = state;
  const ready = inState(state, "ready");
  const up = ready.filter(({ live }) => live !== undefined);
  if (up.length <= limitsOf(pool).min || timers.has("demand") || status.callProblem) {
    return undefined;
  }
  // A pool does not shrink soon after it has grown, or has cancelled a drain.
  const isSettling = ready.some(({ record }) => now - record.since < pool.idleMs);
  if (isSettling || inState(state, "creating", "joining").length > 0) return undefined;
  const isMoving = machines.some(({ record, placed }) => record.state === "draining" && placed > 0);
  const [machine] = up
    .filter(({ name }) => hasLasted(timers, `idle ${name}`, pool.idleMs, now))
    .reverse()
    .sort((a, b) => a.placed - b.placed);
  if (machine === undefined || isMoving) return undefined;
  const idle = machine.placed === 0 ? "it has had no units" : "its units have fitted elsewhere";
  return move(machine, "draining", `${idle} for ${duration(pool.idleMs)}`);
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
