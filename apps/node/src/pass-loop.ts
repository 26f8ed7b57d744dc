import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { backgroundTask } from "./background-task.js";

/** Something that reports its changes, such as the view or the supervisor. */
export interface ChangeSource {
  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
}

/** When a loop needs no periodic passes. It still makes one a minute. */
export interface Rest {
  /** Tells whether further passes would do nothing. Asked after a periodic pass that has succeeded. */
  readonly when: () => boolean;
  /** The sources whose changes can bring work without a wake. Each change resumes the loop. */
  readonly until: readonly ChangeSource[];
}

export interface PassLoopOptions {
  /** Describes the work in logs and findings. It follows "cannot", and is unique in the daemon. */
  readonly task: string;
  /** Reconciles the actual state with the desired state. Called again after every wake. */
  readonly pass: () => Promise<void>;
  /** The interval between passes when nothing wakes the loop, in milliseconds. */
  readonly intervalMs: number;
  readonly log: Logger;
  /**
   * Pauses after a costly pass, so that a burst of wakes takes at most a fifth of the thread. Set it if
   * the cost of a pass grows with the number of units.
   */
  readonly paced?: boolean;
  /** Every wake of an idle process costs CPU time, so set this if the loop is mostly without work. */
  readonly rest?: Rest;
}

/** The interval of a loop that rests. */
const REST_MS = 60_000;
/** A paced loop pauses for this many times the busy time of its last pass. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MIN = 4;
const PAUSE_MS_MAX = 200;
/**
 * A loop that was idle skips this much of its pauses. That covers the passes of a small deployment, each
 * of which waits for the one before. Only idle time restores the credit.
 */
const CREDIT_MS = 2_000;
/** A timer may fire this early by `performance.now()`. */
const EARLY_MS = 2;

/**
 * Runs a pass periodically and whenever it is woken. Passes never overlap: any number of wakes
 * during a pass cause one more. A failed pass is retried at the next wake, and becomes a
 * finding if it keeps failing.
 */
export class PassLoop implements AsyncDisposable {
  readonly #options: PassLoopOptions;
  readonly #stopWatching: readonly (() => void)[];
  #timer: NodeJS.Timeout | undefined;
  #isResting = false;
  /** Whether the loop was woken or resumed since the last periodic pass was due. */
  #hasNews = false;
  #running: Promise<void> | undefined;
  #again = false;
  #stopped = false;
  #pausedUntil = Number.NEGATIVE_INFINITY;

  constructor(options: PassLoopOptions) {
    this.#options = options;
    const sources = options.rest?.until ?? [];
    this.#stopWatching = sources.map((source) => source.onChange(() => this.resume()));
    this.#schedule();
  }

  /** Starts a pass, or another after the present one. It also ends a rest. */
  wake(): void {
    this.resume();
    this.#requestPass();
  }

  /** Ends a rest, so that the next periodic pass takes place. */
  resume(): void {
    this.#hasNews = true;
    this.#setResting(false);
  }

  /** No pass runs any more once this resolves. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    for (const stop of this.#stopWatching) stop();
    clearTimeout(this.#timer);
    await this.#running;
  }

  #requestPass(): void {
    if (this.#stopped) return;
    this.#again = true;
    this.#running ??= this.#work().finally(() => {
      this.#running = undefined;
      // A wake during a failed pass, or after the loop's last check, also needs another pass.
      if (this.#again) this.#requestPass();
    });
  }

  #setResting(isResting: boolean): void {
    if (isResting === this.#isResting || this.#stopped) return;
    this.#isResting = isResting;
    clearTimeout(this.#timer);
    this.#schedule();
  }

  /** Loops wake at multiples of their interval, so an idle process wakes once for all of them. */
  #schedule(): void {
    const intervalMs = Math.max(this.#options.intervalMs, this.#isResting ? REST_MS : 0);
    const sinceMs = (performance.now() + EARLY_MS) % intervalMs;
    this.#timer = setTimeout(
      () => {
        this.#schedule();
        this.#hasNews = false;
        this.#requestPass();
      },
      Math.round(intervalMs - sinceMs + EARLY_MS),
    );
  }

  async #work(): Promise<void> {
    while (this.#again && !this.#stopped) {
      const pauseMs = this.#pausedUntil - performance.now();
      if (pauseMs >= PAUSE_MS_MIN) await delay(pauseMs);
      if (this.#stopped) return;
      this.#again = false;
      const task = backgroundTask(this.#options.log, this.#options.task);
      try {
        await (this.#options.paced ? this.#pacedPass() : this.#options.pass());
        task.succeeded();
        this.#setResting(!this.#hasNews && this.#options.rest?.when() === true);
      } catch (error) {
        task.failed(error);
        this.#setResting(false);
        return;
      }
    }
  }

  async #pacedPass(): Promise<void> {
    const creditMs = Math.min(Math.max(0, performance.now() - this.#pausedUntil), CREDIT_MS);
    const before = performance.eventLoopUtilization();
    await this.#options.pass();
    const busyMs = performance.eventLoopUtilization(before).active;
    this.#pausedUntil =
      performance.now() + Math.min(busyMs * PAUSE_FACTOR - creditMs, PAUSE_MS_MAX);
  }
}
