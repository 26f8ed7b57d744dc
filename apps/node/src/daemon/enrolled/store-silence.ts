/** A node without contact to the store asks the managers why after this many milliseconds. */
const SILENCE_MS = 2_000;
/** Clusters of up to this many machines can check in all at once. */
const SMALL_CLUSTER = 10;
/** In a larger one, the managers get about one check-in per this many milliseconds. */
const SPACING_MS = 250;
/** There, silence is most often overload, so the turns begin only after this many rounds' time. */
const PATIENCE_PERIODS = 4;
const PATIENCE_MS_MAX = 20_000;
/** The longest pause after check-ins that brought no news. */
const PAUSE_MS_MAX = 30_000;

/**
 * Decides when a machine that has lost the store checks in with the managers. All workers lose it
 * together, and each check-in costs every manager a TLS handshake and a listing of all members, so
 * they take turns. Times are in milliseconds.
 */
export class StoreSilence {
  readonly #offset: number;
  #healthyAt: number;
  #askedAt = -Infinity;
  #pauseMs = 0;
  /** The most workers that were ever counted. The count drops during an outage. */
  #workers = 0;

  /** `offset` is this machine's place in the order of turns: a random number from 0 to 1. */
  constructor(now: number, offset: number) {
    this.#healthyAt = now;
    this.#offset = offset;
  }

  /** Records the machine's health, and how many machines would check in together with it. */
  observe(now: number, isHealthy: boolean, workers: number): void {
    if (isHealthy) {
      this.#healthyAt = now;
      this.#pauseMs = 0;
    }
    this.#workers = Math.max(this.#workers, workers);
  }

  /** Notes that a manager has answered, and nothing has changed. The store is then probably just slow. */
  noteNoNews(): void {
    this.#pauseMs = Math.min(2 * Math.max(this.#pauseMs, SILENCE_MS), PAUSE_MS_MAX);
  }

  /** Returns whether to check in now, and if so uses up this turn. */
  takeTurn(now: number): boolean {
    const periodMs = Math.max(0, this.#workers - SMALL_CLUSTER) * SPACING_MS;
    const patienceMs = Math.min(periodMs * PATIENCE_PERIODS, PATIENCE_MS_MAX);
    const first = this.#healthyAt + SILENCE_MS + patienceMs + this.#offset * periodMs;
    if (now <= Math.max(first, this.#askedAt + periodMs + this.#pauseMs)) return false;
    this.#askedAt = now;
    return true;
  }
}
