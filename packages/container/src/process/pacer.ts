/** Time that paced work may take in one turn of the event loop. The step that exceeds it finishes. */
export const TURN_MS = 5;

/** The share of this thread's time that paced work may take in the long run. */
export const SHARE = 0.5;

/** Time that can be saved up, so that a burst of output is not slowed down. */
export const BURST_MS = 500;

/** A longer step was probably interrupted, as by a suspend, so it is not charged in full. */
const CHARGE_MS_MAX = 100;

/** The clock and event loop of a {@link Pacer}. */
export interface PacerLoop {
  /** Monotonic milliseconds. */
  now(): number;
  /** Calls `run` in a later turn, after `ms` at the earliest. */
  later(run: () => void, ms: number): void;
}

const EVENT_LOOP: PacerLoop = {
  now: () => performance.now(),
  later: (run, ms) => void (ms > 0 ? setTimeout(run, ms) : setImmediate(run)),
};

interface Step {
  readonly run: () => void;
  readonly minimumMs: number;
}

/**
 * Runs work whose amount the units decide, and leaves the rest of the thread to timers and requests.
 * Steps run in the order of arrival. Each source queues one step at a time, so sources take turns.
 */
export class Pacer {
  readonly #loop: PacerLoop;
  readonly #steps: Step[] = [];
  #balanceMs = BURST_MS;
  #refilledAt: number;
  #turnMs = 0;
  #isRunning = false;
  #isScheduled = false;

  constructor(loop: PacerLoop = EVENT_LOOP) {
    this.#loop = loop;
    this.#refilledAt = loop.now();
  }

  /**
   * Runs a short step: at once if the budget allows, otherwise in a later turn. `minimumMs` is charged
   * for work that continues after the step has returned, and so cannot be measured.
   */
  run(run: () => void, minimumMs = 0): void {
    this.#steps.push({ run, minimumMs });
    if (!this.#isRunning) this.#work();
  }

  #work(): void {
    this.#isRunning = true;
    try {
      let before = this.#refill();
      while (this.#turnMs < TURN_MS && this.#balanceMs > 0) {
        const step = this.#steps.shift();
        if (step === undefined) break;
        step.run();
        const after = this.#refill();
        const costMs = Math.min(CHARGE_MS_MAX, Math.max(step.minimumMs, after - before));
        this.#turnMs += costMs;
        this.#balanceMs -= costMs;
        before = after;
      }
    } finally {
      this.#isRunning = false;
      this.#scheduleNextTurn();
    }
  }

  #refill(): number {
    const now = this.#loop.now();
    this.#balanceMs = Math.min(BURST_MS, this.#balanceMs + (now - this.#refilledAt) * SHARE);
    this.#refilledAt = now;
    return now;
  }

  #scheduleNextTurn(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const restMs = this.#balanceMs > 0 ? 0 : (1 - this.#balanceMs) / SHARE;
    this.#loop.later(() => {
      this.#isScheduled = false;
      this.#turnMs = 0;
      if (this.#steps.length > 0) this.#work();
    }, restMs);
  }
}

/** The pacer of this thread. All runtimes share it, because they share the event loop. */
export const pacer: Pacer = new Pacer();
