import type { Openness } from "./client-ports.js";
import { type FirstStartTiming, firstStartPauseMs } from "./settings.js";

/**
 * How long a container that has opened some of its ports gets for the rest. RabbitMQ opens the port of its
 * name service before it writes a file that an earlier check would create with the wrong owner.
 */
const REST_MS = 2_000;

/**
 * Decides when a container is checked in its first start. The checks that Docker would run are `due`.
 * Once the container serves, `early` ones run between them, and their failures do not count.
 */
export class FirstChecks {
  readonly #timing: FirstStartTiming;
  readonly #beganMs: number;
  #dueMs: number;
  /** The time from which the container counts as serving. */
  #servesMs = Infinity;

  constructor(timing: FirstStartTiming, nowMs: number) {
    this.#timing = timing;
    this.#beganMs = nowMs;
    this.#dueMs = nowMs + firstStartPauseMs(timing, 0);
  }

  /** Returns the kind of check that may run now, if any. */
  next(nowMs: number): "due" | "early" | undefined {
    if (nowMs >= this.#dueMs) return "due";
    return nowMs >= this.#servesMs ? "early" : undefined;
  }

  /** Takes note of the container's open ports. */
  observe(openness: Openness, nowMs: number): void {
    if (openness === "none") this.#servesMs = Infinity;
    else this.#servesMs = Math.min(this.#servesMs, openness === "all" ? nowMs : nowMs + REST_MS);
  }

  /** Schedules the check that follows a due one. */
  endDueCheck(nowMs: number): void {
    this.#dueMs = nowMs + firstStartPauseMs(this.#timing, nowMs - this.#beganMs);
  }

  /** Returns the milliseconds until the next check is due. */
  untilDueMs(nowMs: number): number {
    return Math.max(0, this.#dueMs - nowMs);
  }
}
