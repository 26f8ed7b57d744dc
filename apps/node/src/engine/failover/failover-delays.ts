import type { ProbeResult } from "../../probe-machine.js";

/** The expiry of a machine's lease. */
export interface LeaseLoss {
  readonly machine: string;
  /** Milliseconds, on the same clock as `now`. */
  readonly at: number;
  /** The TTL of the expired lease, if it is known. */
  readonly ttlMs?: number;
  readonly probe: ProbeResult;
  /** The same daemon has registered again, so this was a false alarm. */
  readonly hasReturned: boolean;
}

/** The input of {@link failoverDelays}. */
export interface FailoverInput {
  readonly now: number;
  /** The leader's TTL. A loss with a longer one is judged by that. */
  readonly ttlMs: number;
  /** At most one per machine. */
  readonly losses: readonly LeaseLoss[];
  /** The number of machines that hold a lease. */
  readonly live: number;
  /** How many of those have missed heartbeats for half of their TTL. */
  readonly late: number;
  /** When the leader itself last went a whole TTL without a heartbeat. */
  readonly stalledAt?: number;
}

/** A machine whose units are not moved yet. */
export interface FailoverDelay {
  readonly until: number;
  readonly cause: "answers" | "many-silent";
}

/** The delay for a machine whose daemon still answers. */
export const ANSWERING_MS = 15_000;
/** The delay for the first of many silent machines. The others follow one per step. */
export const MANY_SILENT_MS = 30_000;
export const STEP_MS = 5_000;
export const DELAY_MS_MAX = 120_000;
/** In a large cluster, a few concurrent failures are normal. */
const MANY_SHARE = 0.05;

/** Returns the number of silent machines from which a common cause is more probable than their failure. */
export function manySilent(machines: number): number {
  return Math.max(2, machines * MANY_SHARE);
}

/**
 * Decides which machines without a lease keep their units for now. Overload is more likely than a
 * failure if a daemon still answers, if many machines go silent within two TTLs, or if the leader has
 * just stalled too. Otherwise a silent machine gets no delay, and one that refuses connections never does.
 */
export function failoverDelays(situation: FailoverInput): Map<string, FailoverDelay> {
  const { now, losses, live, late, stalledAt = -Infinity } = situation;
  const total = live + losses.filter(({ hasReturned }) => !hasReturned).length;
  const many = manySilent(total);
  const doubtful = losses
    .filter(({ probe }) => probe !== "refused")
    .sort((a, b) => a.at - b.at || (a.machine < b.machine ? -1 : 1));
  const ttlOf = ({ ttlMs = 0 }: LeaseLoss): number => Math.max(ttlMs, situation.ttlMs);
  const areTogether = (a: LeaseLoss, b: LeaseLoss): boolean =>
    Math.abs(a.at - b.at) <= 2 * Math.max(ttlOf(a), ttlOf(b));

  const delays = new Map<string, FailoverDelay>();
  let queued = 0;
  for (const loss of doubtful) {
    const { machine, at, probe, hasReturned } = loss;
    if (hasReturned) continue;

    const ttlMs = ttlOf(loss);
    const together = doubtful.filter((other) => areTogether(loss, other)).length;
    // A store that resumes renews all leases, so those that outlast its stall expire a TTL later.
    const isWithLeader = Math.abs(at - stalledAt) <= 3 * ttlMs;
    const isMany = isWithLeader || together + (now - at <= 2 * ttlMs ? late : 0) >= many;
    const ownMs = probe === "answers" ? ANSWERING_MS : 0;
    const until = at + (isMany ? Math.min(MANY_SILENT_MS + queued * STEP_MS, DELAY_MS_MAX) : ownMs);
    if (isMany) queued++;
    if (now < until) delays.set(machine, { until, cause: isMany ? "many-silent" : "answers" });
  }
  return delays;
}
