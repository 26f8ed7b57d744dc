import { START_TIMEOUT_MS } from "../../state/placement/arrivals.js";
import type { Condition } from "../../state/rollouts/replacements.js";

/** A run's condition, and for how many milliseconds the leader has seen it. */
export interface Observed {
  readonly condition: Condition;
  readonly forMs: number;
}

/** The time for all proxies and service addresses to learn of a healthy run. */
const SETTLE_MS = 1_000;
/** The time for the scheduler to place a unit that fits somewhere. */
const PLACEMENT_MS = 3_000;

/** How long a switch lasts while its successor is in each condition. */
const LASTS_MS: Readonly<Record<Condition, number>> = {
  // Long enough for a reboot.
  absent: 60_000,
  starting: START_TIMEOUT_MS,
  healthy: SETTLE_MS,
  failed: 0,
  stopped: 0,
};

/** Longer than an old run finishes its requests. After that, its stop was cancelled. */
const STAYS_MS = 30_000;

/** Tells whether a switch with this successor has ended. `stays` says that the old run serves, and may. */
export function isOver({ condition, forMs }: Observed, stays: boolean): boolean {
  return forMs >= (stays ? STAYS_MS : LASTS_MS[condition]);
}

/** The facts about the replacements of one template's instances. */
export interface ExtraFacts {
  /** The extra instance, if there is one. It is `absent` only while it is not scheduled. */
  readonly extra: Observed | undefined;
  /** The template is `start-first`, and some machine takes new units. */
  readonly mayStart: boolean;
  /** An instance is waiting for the permission to stop. */
  readonly isAwaited: boolean;
  /** An instance is being replaced. */
  readonly isNeeded: boolean;
  /** The template's rollout needs one with its file, and judges that itself. */
  readonly rollout: "none" | "waits" | "has it";
}

/** `release` lets the waiting instances stop. `remove` does that too, and destroys the extra one. */
export type ExtraStep = "wait" | "start" | "release" | "remove";

/** Decides about a template's extra instance. Without a working one, the instances stop first. */
export function nextExtraStep(facts: ExtraFacts): ExtraStep {
  const { extra, mayStart, isAwaited, isNeeded, rollout } = facts;
  if (extra === undefined) {
    if (rollout === "waits") return "start";
    if (!isAwaited) return "wait";
    return mayStart ? "start" : "release";
  }

  const { condition, forMs } = extra;
  const hasNoRoom = condition === "absent" && forMs >= PLACEMENT_MS;
  const isUseless = hasNoRoom || condition === "failed" || condition === "stopped";
  if (rollout !== "has it" && (isUseless || !isNeeded)) return "remove";

  const isSettled = condition === "healthy" && forMs >= SETTLE_MS;
  return isAwaited && (isSettled || isUseless) ? "release" : "wait";
}
