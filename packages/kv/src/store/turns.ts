/**
 * Prefetches the data for the next step, such as disk reads. Returns null if it is already
 * available, and never rejects. If the caller does not wait, the step blocks the thread instead.
 */
export type Prefetch = () => Promise<void> | null;

/**
 * A long-running task, split into steps of about a millisecond at most. A step may yield a prefetch
 * to await before the next.
 */
export type Steps<T> = Generator<Prefetch | undefined, T, undefined>;

/** Scheduling options of {@link Turns}. The defaults use the process's event loop and clock. */
export interface TurnsOptions {
  /** Schedules a turn after pending I/O and timers; `setImmediate` by default. */
  readonly schedule?: (turn: () => void) => void;
  /** Monotonic milliseconds. */
  readonly now?: () => number;
  /** Milliseconds for which a turn keeps starting steps; 4 by default. 0 runs one step. */
  readonly turnMs?: number;
}

interface Work {
  /** Runs one step. Returns false after the last, or a promise to await before the next. */
  readonly step: () => boolean | Promise<void>;
}

/**
 * A cooperative scheduler for long-running tasks. All tasks together get a few milliseconds per
 * event loop turn. Their steps run round-robin, so no task waits for another to finish.
 */
export class Turns {
  readonly #schedule: (turn: () => void) => void;
  readonly #now: () => number;
  readonly #turnMs: number;
  #works: Work[] = [];
  #scheduled = false;

  constructor(options: TurnsOptions = {}) {
    this.#schedule = options.schedule ?? setImmediate;
    this.#now = options.now ?? (() => performance.now());
    this.#turnMs = options.turnMs ?? 4;
  }

  /** Runs the steps, starting in a later turn, and resolves with their result. */
  run<T>(steps: Steps<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => this.start(steps, resolve, reject));
  }

  /**
   * Like `run`, with callbacks. `done` is called in the last step's turn, and `failed` on error.
   */
  start<T>(
    steps: Steps<T>,
    done: (result: T) => void,
    failed: (error: unknown) => void = rethrow,
  ): void {
    const step = (): boolean | Promise<void> => {
      try {
        const next = steps.next();
        if (next.done !== true) return next.value?.() ?? true;
        done(next.value);
      } catch (error) {
        failed(error);
      }
      return false;
    };
    this.#add({ step });
  }

  /**
   * Paces a task that is driven from elsewhere. Await the returned function between pieces. It
   * resolves immediately while the time slice lasts, and otherwise yields to the event loop.
   */
  pace(): () => Promise<void> {
    let until = this.#now() + this.#turnMs;
    return async () => {
      if (this.#now() < until) return;
      await new Promise<void>((resolve) => this.#schedule(resolve));
      until = this.#now() + this.#turnMs;
    };
  }

  #add(work: Work): void {
    this.#works.push(work);
    this.#requestTurn();
  }

  #requestTurn(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#schedule(() => this.#turn());
  }

  #turn(): void {
    this.#scheduled = false;
    const until = this.#now() + this.#turnMs;
    do {
      const work = this.#works.shift();
      // A task started by a step may have scheduled this turn and already finished.
      if (work === undefined) return;
      const hasMore = work.step();
      if (hasMore === true) this.#works.push(work);
      else if (hasMore !== false) hasMore.then(() => this.#add(work));
    } while (this.#now() < until);
    if (this.#works.length > 0) this.#requestTurn();
  }
}

function rethrow(error: unknown): never {
  throw error;
}

/** Runs all steps synchronously. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}
