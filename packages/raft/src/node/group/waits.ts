import type { RaftError } from "../../index.js";

interface Wait {
  /** The condition. It throws if it can never become true. */
  readonly holds: () => boolean;
  readonly deadline: number;
  readonly expired: () => RaftError;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  done: boolean;
}

/** Calls waiting for a condition on this member. Conditions are checked on each change and tick. */
export class Waits {
  #waits: Wait[] = [];

  /**
   * Resolves once `holds` returns true, which may be immediately.
   * @throws the signal's reason; `expired()` after `deadline`; any error from `holds`
   */
  async until(
    holds: () => boolean,
    options: {
      readonly deadline: number;
      readonly expired: () => RaftError;
      readonly signal?: AbortSignal | undefined;
    },
  ): Promise<void> {
    const { deadline, expired, signal } = options;
    signal?.throwIfAborted();
    if (holds()) return;
    let abort = (): void => {};
    try {
      await new Promise<void>((resolve, reject) => {
        const wait: Wait = { holds, deadline, expired, resolve, reject, done: false };
        this.#waits.push(wait);
        abort = () => {
          wait.done = true;
          reject(signal?.reason);
        };
        signal?.addEventListener("abort", abort, { once: true });
      });
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Settles the waits whose condition holds or whose deadline has passed. */
  check(now: number): void {
    if (this.#waits.length === 0) return;
    this.#waits = this.#waits.filter((wait) => !wait.done && !trySettle(wait, now));
  }

  failAll(error: RaftError): void {
    for (const wait of this.#waits.splice(0)) wait.reject(error);
  }
}

function trySettle({ holds, deadline, expired, resolve, reject }: Wait, now: number): boolean {
  try {
    if (holds()) resolve();
    else if (deadline <= now) reject(expired());
    else return false;
  } catch (error) {
    reject(error);
  }
  return true;
}
