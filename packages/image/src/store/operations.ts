import { linkSignals } from "../concurrency/signals.js";
import { ImageError } from "../errors.js";
import { toImageError } from "../system/failures.js";
import type { Operation, StoreContext } from "./context.js";

/** Gives each call a signal and a lease, converts its errors, and lets `close` wait for it. */
export class Operations {
  readonly #store: StoreContext;
  readonly #closing = linkSignals();
  readonly #running = new Set<Promise<unknown>>();

  constructor(store: StoreContext) {
    this.#store = store;
  }

  /** Runs one call. */
  async run<T>(signal: AbortSignal | undefined, task: (op: Operation) => Promise<T>): Promise<T> {
    const { op, end } = this.#begin(signal);
    let result: Promise<T> | undefined;
    try {
      op.signal.throwIfAborted();
      result = task(op);
      this.#running.add(result);
      return await result;
    } catch (error) {
      throw op.signal.aborted ? op.signal.reason : toImageError(error);
    } finally {
      if (result) this.#running.delete(result);
      end();
    }
  }

  /** Runs a call that only reads and streams its result. `close` does not wait for the reader. */
  async *stream<T>(
    signal: AbortSignal | undefined,
    task: (op: Operation) => AsyncIterable<T>,
  ): AsyncGenerator<T> {
    const { op, end } = this.#begin(signal);
    try {
      op.signal.throwIfAborted();
      yield* task(op);
    } catch (error) {
      throw op.signal.aborted ? op.signal.reason : toImageError(error);
    } finally {
      end();
    }
  }

  /** Aborts all calls and waits for them. Later calls reject with `closed`. */
  async close(): Promise<void> {
    this.#closing.abort(new ImageError("closed", "the image store is closed"));
    await Promise.allSettled(this.#running);
  }

  #begin(signal: AbortSignal | undefined): { op: Operation; end(): void } {
    const link = linkSignals(this.#closing.signal, signal);
    const lease = this.#store.leases.create();
    const end = (): void => {
      link[Symbol.dispose]();
      lease.release();
    };
    return { op: { ...this.#store, signal: link.signal, lease }, end };
  }
}
