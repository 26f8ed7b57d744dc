import type { Clock } from "../clock.js";
import type { TimerName } from "./protocol.js";

/** A timer that elapses later than this shows that the supervisor has stalled, in milliseconds. */
const LATE_MS = 50;

/** The timers that a service's state machine has set. */
export class ServiceTimers {
  readonly #clock: Clock;
  readonly #onElapsed: (timer: TimerName) => void;
  readonly #cancels = new Map<TimerName, () => void>();

  constructor(clock: Clock, onElapsed: (timer: TimerName) => void) {
    this.#clock = clock;
    this.#onElapsed = onElapsed;
  }

  /** Replaces a timer, or cancels it if `ms` is undefined. */
  set(timer: TimerName, ms: number | undefined): void {
    this.#cancels.get(timer)?.();
    this.#cancels.delete(timer);
    if (ms !== undefined) this.#arm(timer, ms, timer === "watchdog");
  }

  /** After a stall, timers run before the pings that arrived meanwhile are read, so a watchdog waits once. */
  #arm(timer: TimerName, ms: number, mayWait: boolean): void {
    const due = this.#clock.steady() + ms;
    const cancel = this.#clock.setTimer(ms, () => {
      const lateMs = this.#clock.steady() - due;
      if (mayWait && lateMs > LATE_MS) return this.#arm(timer, Math.min(ms, lateMs), false);
      this.#cancels.delete(timer);
      this.#onElapsed(timer);
    });
    this.#cancels.set(timer, cancel);
  }

  clear(): void {
    for (const cancel of this.#cancels.values()) cancel();
    this.#cancels.clear();
  }
}
