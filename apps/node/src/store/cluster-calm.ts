/**
 * A TTL tolerates a delay of one part in this many of it. That is less than the delay at which it
 * grows, so that a steady delay cannot make it shrink and grow in turn.
 */
const TTL_PER_CALM_DELAY = 6;

/** A delay that needs a longer TTL than this counts against every TTL, which bounds the history. */
const TRACKED_SECONDS_MAX = 100;

/** Above this load average for each core, even a daemon at nice -10 gets only half a core. */
const LOAD_PER_CORE_MAX = 8;

/** The machines in a view, by ID. */
export type MachineTtls = ReadonlyMap<
  string,
  { readonly value: { readonly ttlSeconds?: number | undefined } }
>;

/**
 * Measures how long the cluster has been calm. It does no I/O. Prompt heartbeats do not prove calm,
 * because they have CPU priority and wait for no disk. So the store's writes, the other machines'
 * leases and the host's load count too.
 */
export class ClusterCalm {
  readonly #now: () => number;
  /** By the TTL in seconds that would have tolerated it, when a disturbance was last seen. */
  readonly #disturbedAt = new Map<number, number>();
  /** Oldest first. */
  readonly #pendingWrites = new Set<{ readonly sentAt: number }>();
  /** By machine, its TTL in seconds when it was last seen. */
  readonly #machineTtls = new Map<string, number>();

  constructor(now: () => number) {
    this.#now = now;
    this.#noteUnrest();
  }

  /** Notes how late the store has answered. */
  noteDelay(delayMs: number): void {
    const seconds = toleratingSeconds(delayMs);
    if (seconds > TRACKED_SECONDS_MAX) this.#noteUnrest();
    else this.#disturbedAt.set(seconds, this.#now());
  }

  /** Notes that a write is sent. Returns the function to call when it ends, with any result. */
  beginWrite(): () => void {
    const write = { sentAt: this.#now() };
    this.#pendingWrites.add(write);
    return () => {
      this.#pendingWrites.delete(write);
      this.noteDelay(this.#now() - write.sentAt);
    };
  }

  /**
   * Notes the registered machines. One that has registered or lengthened its lease ends the calm. One
   * that merely has a long TTL does not, or all machines would wait for each other.
   */
  noteMachines(machines: MachineTtls): void {
    for (const [id, { value }] of machines) {
      const { ttlSeconds = 0 } = value;
      if (ttlSeconds > (this.#machineTtls.get(id) ?? 0)) this.#noteUnrest();
      this.#machineTtls.set(id, ttlSeconds);
    }
    for (const id of this.#machineTtls.keys()) {
      if (!machines.has(id)) this.#machineTtls.delete(id);
    }
  }

  /** Notes the host's load average, divided by its cores. */
  noteLoad(loadPerCore: number): void {
    if (loadPerCore > LOAD_PER_CORE_MAX) this.#noteUnrest();
  }

  /** Returns for how many milliseconds the cluster has been calm enough for a lease with this TTL. */
  calmMs(ttlSeconds: number): number {
    const now = this.#now();
    const [oldestWrite] = this.#pendingWrites;
    const pendingMs = now - (oldestWrite?.sentAt ?? now);
    if (toleratingSeconds(pendingMs) > ttlSeconds) return 0;

    let calmMs = Number.POSITIVE_INFINITY;
    for (const [seconds, disturbedAt] of this.#disturbedAt) {
      if (seconds > ttlSeconds) calmMs = Math.min(calmMs, now - disturbedAt);
    }
    return calmMs;
  }

  /** Ends the calm for every TTL. */
  #noteUnrest(): void {
    this.#disturbedAt.set(Number.POSITIVE_INFINITY, this.#now());
  }
}

/** Returns the shortest TTL, in whole seconds, for which a delay is no disturbance. */
function toleratingSeconds(delayMs: number): number {
  return Math.ceil((delayMs * TTL_PER_CALM_DELAY) / 1_000);
}
