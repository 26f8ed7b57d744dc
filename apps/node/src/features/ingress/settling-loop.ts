import type { Logger } from "pino";
import { PassLoop } from "../../pass-loop.js";

/** Options of {@link SettlingLoop}. */
export interface SettlingLoopOptions {
  /** See `PassLoopOptions.task`. */
  readonly task: string;
  /** Resolves to `settled` if another pass has nothing to do until the loop is woken. */
  readonly pass: () => Promise<PassOutcome>;
  /** The interval between passes until one has settled, in milliseconds. A failed pass has not. */
  readonly intervalMs: number;
  readonly log: Logger;
}

/** Whether a pass must be repeated although nothing wakes its loop. */
export type PassOutcome = "settled" | "repeat";

/** The interval of a settled loop. It limits the harm of a change that wakes nothing. */
const SETTLED_MS = 60_000;

/** A `PassLoop` that polls only while it has work left, so that it does not wake an idle machine. */
export class SettlingLoop implements AsyncDisposable {
  readonly #options: SettlingLoopOptions;
  readonly #loop: PassLoop;
  #polling: NodeJS.Timeout | undefined;

  constructor(options: SettlingLoopOptions) {
    const { task, log } = options;
    this.#options = options;
    this.#loop = new PassLoop({ task, log, pass: () => this.#pass(), intervalMs: SETTLED_MS });
  }

  /** Starts a pass, or another one after the present one. */
  wake(): void {
    this.#loop.wake();
  }

  /** No pass runs any more once this resolves. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    this.#stopPolling();
  }

  async #pass(): Promise<void> {
    const { pass, intervalMs } = this.#options;
    this.#polling ??= setInterval(() => this.wake(), intervalMs);
    if ((await pass()) === "settled") this.#stopPolling();
  }

  #stopPolling(): void {
    clearInterval(this.#polling);
    this.#polling = undefined;
  }
}
