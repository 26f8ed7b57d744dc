import type { Clock } from "../types.js";
import { soon } from "./clock.js";

/** `lateMs` is how long after its due time the tick fired. */
type Tick = (lateMs: number) => void;

const TICKERS: WeakMap<Clock, Map<number, Ticker>> = new WeakMap();

/**
 * One timer for all groups in a process with the same clock and interval, so that their heartbeats
 * are sent together.
 *
 * Missed ticks are skipped. After an event loop stall, the heartbeats that would have prevented an
 * election are still unread in the sockets, so only one tick fires. For the same reason, a tick
 * fires only after the loop has polled its sockets, and only after two polls if it is more than an
 * interval late.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #ms: number;
  readonly #ticks: Set<Tick> = new Set();
  #timer: unknown = null;

  private constructor(clock: Clock, ms: number) {
    this.#clock = clock;
    this.#ms = ms;
  }

  /** Returns the shared ticker for a clock and interval. */
  static of(clock: Clock, ms: number): Ticker {
    const tickers = TICKERS.getOrInsertComputed(clock, () => new Map());
    return tickers.getOrInsertComputed(ms, () => new Ticker(clock, ms));
  }

  /** Subscribes to ticks. The first may come after less than a full interval. */
  add(tick: Tick): void {
    this.#ticks.add(tick);
    if (this.#timer === null) this.#start();
  }

  remove(tick: Tick): void {
    this.#ticks.delete(tick);
    if (this.#ticks.size > 0) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    TICKERS.get(this.#clock)?.delete(this.#ms);
  }

  #start(): void {
    const due = this.#clock.now() + this.#ms;
    this.#timer = this.#clock.setTimeout(() => {
      const late = this.#clock.now() - due;
      this.#afterPolls(late > this.#ms ? 2 : 1, late);
    }, this.#ms);
  }

  #afterPolls(polls: number, late: number): void {
    soon(this.#clock, () => {
      if (this.#ticks.size === 0) return;
      if (polls > 1) return this.#afterPolls(polls - 1, late);
      for (const tick of [...this.#ticks]) if (this.#ticks.has(tick)) tick(late);
      if (this.#ticks.size > 0) this.#start();
    });
  }
}
