import type { RunProgress } from "@flotilla/client";
import { JobError } from "../../../job-error.js";

/** A piece of a container's output. */
export type OutputPiece = Extract<RunProgress, { readonly type: "data" }>;

/** Sends a piece to a client, and resolves when its connection can take more. */
export type OutputReader = (piece: OutputPiece) => Promise<void> | void;

/** The characters of sent output that are kept. They cover the buffers of a connection that breaks. */
const REPLAY_MAX = 8 * 1024 * 1024;

/**
 * Passes a run's output to one client after another. A new one continues where the last has stopped
 * receiving. Without a client, the container is blocked, so no output is lost.
 */
export class RunOutput {
  readonly #recent: OutputPiece[] = [];
  #recentSize = 0;
  /** The number of pieces that have left `#recent`. */
  #dropped = 0;
  #reader: { next: number } | undefined;
  #changed = Promise.withResolvers<void>();
  #isClosed = false;

  /** Adds a piece, and resolves once a client's connection has taken it. */
  async write(piece: OutputPiece): Promise<void> {
    this.#recent.push(piece);
    this.#recentSize += piece.data.length;
    const count = this.#dropped + this.#recent.length;
    this.#notify();
    while (!this.#isClosed && (this.#reader?.next ?? 0) < count) await this.#changed.promise;

    while (this.#recentSize > REPLAY_MAX) {
      this.#recentSize -= this.#recent.shift()!.data.length;
      this.#dropped++;
    }
  }

  /** Ends the output. Writers no longer wait. */
  close(): void {
    this.#isClosed = true;
    this.#notify();
  }

  /**
   * Sends the output after its first `received` pieces, until it ends. Rejects if `signal` aborts, if
   * another client takes over, or if those pieces are no longer kept.
   */
  async read(received: number, send: OutputReader, signal: AbortSignal | undefined): Promise<void> {
    const reader = { next: received };
    this.#reader = reader;
    this.#notify();
    const wake = (): void => this.#notify();
    signal?.addEventListener("abort", wake);
    try {
      for (;;) {
        signal?.throwIfAborted();
        if (this.#reader !== reader) throw new JobError("failed", "another client has attached");
        if (reader.next < this.#dropped) {
          throw new JobError("failed", "a part of its output was lost with the connection");
        }
        const piece = this.#recent[reader.next - this.#dropped];
        if (piece !== undefined) {
          await send(piece);
          reader.next++;
          this.#notify();
        } else if (this.#isClosed) return;
        else await this.#changed.promise;
      }
    } finally {
      signal?.removeEventListener("abort", wake);
      if (this.#reader === reader) this.#reader = undefined;
    }
  }

  #notify(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
