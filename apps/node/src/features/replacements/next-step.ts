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

/** How long a replacement lasts while its successor is in each condition. */
const LASTS_MS: Readonly<Record<Condition, number>> = {
  // Long enough for a reboot.
  absent: 60_000,
  starting: START_TIMEOUT_MS,
  healthy: SETTLE_MS,
  failed: 0,
  stopped: 0,
};

/** Tells whether a replacement with this successor has ended. */
export function isOver({ condition, forMs }: Observed): boolean {
  return forMs >= LASTS_MS[condition];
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
}

/** `release` lets the waiting instances stop. `remove` does that too, and destroys the extra one. */
export type ExtraStep = "wait" | "start" | "release" | "remove";

/** Decides about a template's extra instance. Without a working one, the instances stop first. */
export function nextExtraStep({ extra, mayStart, isAwaited, isNeeded }: ExtraFacts): ExtraStep {
  if (extra === undefined) {
    if (!isAwaited) return "wait";
    return mayStart ? "start" : "release";
  }

  const { condition, forMs } = extra;
  const hasNoRoom = condition === "absent" && forMs >= PLACEMENT_MS;
  const isUseless = hasNoRoom || condition === "failed" || condition === "stopped";
  if (isUseless || !isNeeded) return "remove";
  return isAwaited && condition === "healthy" && forMs >= SETTLE_MS ? "release" : "wait";
}
