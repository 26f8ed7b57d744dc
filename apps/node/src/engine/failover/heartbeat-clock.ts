/**
 * A clock that stops once this machine has had no heartbeat for a TTL. The other machines may have
 * stalled too, or had no store to register with, so that time must not use up their failover delays.
 */
export class HeartbeatClock {
  readonly #steady: () => number;
  /** The time at which the clock stops unless there is another heartbeat, on the steady clock. */
  #stopsAt = Infinity;
  #stoppedMs = 0;
  #stalledAt = -Infinity;

  constructor(steady: () => number) {
    this.#steady = steady;
  }

  /** In milliseconds. */
  now(): number {
    return Math.min(this.#steady(), this.#stopsAt) - this.#stoppedMs;
  }

  /** The time on this clock at which it last stopped. */
  get stalledAt(): number {
    return this.#steady() > this.#stopsAt ? this.now() : this.#stalledAt;
  }

  /** Notes that the store has answered a heartbeat. */
  beat(ttlMs: number): void {
    const steady = this.#steady();
    this.#stalledAt = this.stalledAt;
    this.#stoppedMs += Math.max(0, steady - this.#stopsAt);
    this.#stopsAt = steady + ttlMs;
  }
}
