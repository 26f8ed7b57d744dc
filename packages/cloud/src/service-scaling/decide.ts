import { demandOf } from "./recommend.js";
import type {
  InstanceObservation,
  Recommendation,
  ScalerState,
  ServiceDecision,
  ServiceObservation,
  ServicePolicy,
} from "./types.js";

/** One step may double the count, or add this many instances if that is more. */
const STEP_MIN = 4;
/** A longer silence than three intervals, and than this, interrupts the windows. */
const GAP_MS_MIN = 10_000;

type Verdict = Pick<ServiceDecision, "kind" | "reason"> & { readonly count?: number };

/**
 * Decides the number of instances of a service. A change needs a whole window of uninterrupted
 * observations, so a caller without a `previous` state, such as a new leader, waits a window.
 *
 * @example
 * ```ts
 * const decision = decideService(policy, { nowMs, instances }, state);
 * if (decision.kind === "scale") await setCount(decision.count);
 * state = decision.state;
 * ```
 */
export function decideService(
  policy: ServicePolicy,
  observation: ServiceObservation,
  previous?: ScalerState,
): ServiceDecision {
  const { nowMs, instances } = observation;
  const state = stateAt(policy, observation, previous);
  const blind = overridingVerdict(policy, observation, state);
  const demand = blind ? undefined : demandOf(policy, instances);
  const history = demand ? extended(state.history, nowMs, demand.count, policy) : [];
  const verdict = blind ?? stabilised(policy, observation, { ...state, history }, demand!.reason);
  const { count = state.count } = verdict;
  return {
    ...verdict,
    count,
    usage: demand?.usage ?? {},
    state: count === state.count ? { ...state, history } : { count, sinceMs: nowMs, history: [] },
  };
}

/** Starts both windows again if a user has changed the count, or if observations were skipped. */
function stateAt(
  { intervalMs, downWindowMs }: ServicePolicy,
  { nowMs, instances: { length: count } }: ServiceObservation,
  previous: ScalerState | undefined,
): ScalerState {
  if (previous?.count !== count) {
    const wasReduced = previous !== undefined && count > 0 && count < previous.count;
    const noGrowthUntilMs = wasReduced ? nowMs + downWindowMs : undefined;
    return { count, sinceMs: nowMs, history: [], noGrowthUntilMs };
  }
  const silentMs = nowMs - (previous.history.at(-1)?.atMs ?? nowMs);
  return silentMs > Math.max(3 * intervalMs, GAP_MS_MIN) ? { ...previous, history: [] } : previous;
}

/** Returns the verdict for a service whose load does not decide. */
function overridingVerdict(
  { min, max, downWindowMs, upWindowMs }: ServicePolicy,
  { nowMs, instances, paused }: ServiceObservation,
  { count, sinceMs }: ScalerState,
): Verdict | undefined {
  if (paused !== undefined) return { kind: "paused", reason: paused };
  if (count === 0) return { kind: "paused", reason: "no instance is started" };
  if (count < min || count > max) {
    const isFew = count < min;
    const reason = `the count is ${isFew ? `below the minimum of ${min}` : `above the maximum of ${max}`}`;
    // A user may be halfway through starting or destroying instances.
    if (nowMs - sinceMs <= (isFew ? upWindowMs : downWindowMs)) {
      return { kind: "stabilising", reason };
    }
    return { kind: "scale", count: isFew ? min : max, reason };
  }
  const missing = named(instances, "unmeasured");
  if (missing !== undefined) return { kind: "no-metrics", reason: `no metrics from ${missing}` };
  if (instances.some(({ state }) => state === "measured")) return undefined;
  return instances.some(({ state }) => state === "warming")
    ? { kind: "stabilising", reason: "collecting the first metrics" }
    : { kind: "no-metrics", reason: "no instance is ready" };
}

function stabilised(
  { min, max, upWindowMs, downWindowMs }: ServicePolicy,
  { nowMs, instances }: ServiceObservation,
  { count, history, noGrowthUntilMs = nowMs }: ScalerState,
  load: string,
): Verdict {
  const wanted = history.at(-1)!.count;
  if (wanted > count) {
    if (count === max) return { kind: "at-max", reason: `${load}, but the maximum is ${max}` };
    if (nowMs < noGrowthUntilMs) {
      return { kind: "paused", reason: "the count was just reduced manually" };
    }
    const least = Math.min(...(within(history, nowMs - upWindowMs) ?? [count]));
    if (least <= count) {
      return { kind: "stabilising", reason: `${load}; waiting for the scale-up window` };
    }
    const stepped = Math.min(least, max, count + Math.max(count, STEP_MIN));
    return { kind: "scale", count: stepped, reason: load };
  }
  if (wanted < count && count > min) {
    const most = Math.max(...(within(history, nowMs - downWindowMs) ?? [count]));
    if (most < count) return { kind: "scale", count: Math.max(most, min), reason: load };
    return { kind: "stabilising", reason: `${load}; waiting for the scale-down window` };
  }
  const unplaced = named(instances, "unplaced");
  if (unplaced === undefined) return { kind: "steady", reason: load };
  return { kind: "unplaced", reason: `${load}; no machine for ${unplaced}` };
}

function extended(
  history: readonly Recommendation[],
  atMs: number,
  count: number,
  { upWindowMs, downWindowMs }: ServicePolicy,
): Recommendation[] {
  const startMs = atMs - Math.max(upWindowMs, downWindowMs);
  const first = history.findLastIndex((one) => one.atMs <= startMs);
  return [...history.slice(Math.max(0, first)), { atMs, count }];
}

/** Returns the counts since `startMs`, or undefined if the history does not reach back so far. */
function within(history: readonly Recommendation[], startMs: number): number[] | undefined {
  const first = history.findLastIndex(({ atMs }) => atMs <= startMs);
  return first === -1 ? undefined : history.slice(first).map(({ count }) => count);
}

function named(
  instances: readonly InstanceObservation[],
  state: InstanceObservation["state"],
): string | undefined {
  const [first, ...others] = instances.filter((one) => one.state === state);
  return first && (others.length === 0 ? first.name : `${first.name} and ${others.length} more`);
}
