import type { Clock } from "../clock.js";
import type { TimerName } from "./protocol.js";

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
    if (ms === undefined) return;
    const cancel = this.#clock.setTimer(ms, () => {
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
