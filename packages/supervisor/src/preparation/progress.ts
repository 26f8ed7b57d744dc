import type { Clock } from "../clock.js";

/** The shortest time between two updates of the status, and between two lines of the journal. */
const STATUS_INTERVAL_MS = 250;
const JOURNAL_INTERVAL_MS = 10_000;
const LENGTH_MAX = 1_000;

interface ProgressOptions {
  readonly clock: Clock;
  readonly onProgress: (text: string) => void;
  readonly log: (message: string) => void;
}

/** Passes a hook's progress to the status and the journal at a bounded rate. */
export class ProgressReporter {
  readonly #options: ProgressOptions;
  #waiting: string | undefined;
  #shown: string | undefined;
  #loggedAt = Number.NEGATIVE_INFINITY;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  report(text: string): void {
    if (this.#isClosed) return;
    this.#waiting = text;
    if (this.#cancelTimer === undefined) this.#flush();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #flush(): void {
    const { clock, onProgress, log } = this.#options;
    const text = this.#waiting === undefined ? undefined : oneLine(this.#waiting);
    this.#waiting = undefined;
    this.#cancelTimer = undefined;
    if (text === undefined || text === this.#shown) return;
    this.#shown = text;
    this.#cancelTimer = clock.setTimer(STATUS_INTERVAL_MS, () => this.#flush());
    onProgress(text);
    if (clock.steady() - this.#loggedAt < JOURNAL_INTERVAL_MS) return;
    this.#loggedAt = clock.steady();
    log(text);
  }
}

/** Shortens text and replaces its control characters. It may come from an image registry. */
export function oneLine(text: string): string {
  return text.slice(0, LENGTH_MAX).replace(/\p{Cc}+/gu, " ");
}
