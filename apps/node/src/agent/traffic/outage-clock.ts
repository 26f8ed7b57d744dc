import type { RefusalCause } from "@flotilla/client";

/** The steps of a replacement: the old run stops, the new one opens its ports, and passes its check. */
export type Step = "stop" | "start" | "check";

/** One look at a unit that is being replaced. */
export interface Observation {
  /** Undefined if it serves. */
  readonly step: Step | undefined;
  /** Its replacement is announced, so clients wait. */
  readonly isAwaited: boolean;
  /** A successor has stopped running. */
  readonly hasFailed: boolean;
}

/** The time in which a unit's clients were refused. */
export interface Measurement {
  /** The total of the periods that are over, in milliseconds. */
  readonly refusedMs: number;
  /** The start of the present period, if clients are being refused. */
  readonly refusingSinceMs: number | undefined;
  readonly cause: RefusalCause;
}

const CAUSES: Readonly<Record<Step, RefusalCause>> = {
  stop: "slow-stop",
  start: "slow-start",
  check: "late-health-check",
};

/**
 * Adds up the time in which one replacement refuses clients. That begins when the first client has waited
 * for `waitMs`, or as soon as the replacement is no longer announced.
 */
export class OutageClock {
  readonly #deadlineMs: number;
  readonly #stepMs: Record<Step, number> = { stop: 0, start: 0, check: 0 };
  #step: Step | undefined = "stop";
  #observedMs: number;
  #hasFailed = false;
  #refusedMs = 0;
  #refusingSinceMs: number | undefined;

  constructor(waitMs: number, nowMs: number) {
    this.#deadlineMs = nowMs + waitMs;
    this.#observedMs = nowMs;
  }

  /** Advances to `nowMs`. The previous observation is taken to have been true until then. */
  observe({ step, isAwaited, hasFailed }: Observation, nowMs: number): void {
    if (this.#step !== undefined) {
      this.#stepMs[this.#step] += nowMs - this.#observedMs;
      if (nowMs > this.#deadlineMs) this.#refusingSinceMs ??= this.#deadlineMs;
    }

    if (step === undefined) {
      this.#refusedMs += nowMs - (this.#refusingSinceMs ?? nowMs);
      this.#refusingSinceMs = undefined;
    } else if (!isAwaited || nowMs > this.#deadlineMs) {
      this.#refusingSinceMs ??= nowMs;
    }

    this.#hasFailed ||= hasFailed;
    this.#step = step;
    this.#observedMs = nowMs;
  }

  /** Returns undefined while no client can have been refused. */
  measurement(): Measurement | undefined {
    if (this.#refusedMs === 0 && this.#refusingSinceMs === undefined) return undefined;

    const steps = Object.keys(this.#stepMs) as Step[];
    const longest = steps.reduce((a, b) => (this.#stepMs[b] > this.#stepMs[a] ? b : a));
    return {
      refusedMs: Math.round(this.#refusedMs),
      refusingSinceMs: this.#refusingSinceMs,
      cause: this.#hasFailed ? "failed-release" : CAUSES[longest],
    };
  }
}
