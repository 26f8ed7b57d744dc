import { Semaphore } from "./semaphore.js";

/** Receives the number of bytes processed so far. */
export type ByteListener = (bytes: number) => void;

/**
 * Lets callers that want the same thing take turns, and shows all of them the progress. A task first
 * checks whether its result exists, so the work is done once. If one caller fails or aborts, the
 * next one continues with its own source and credentials.
 */
export class SharedWork {
  readonly #entries = new Map<string, { turn: Semaphore; listeners: Set<ByteListener> }>();

  /** Runs `task` when no other task has the same key. */
  async run<T>(
    key: string,
    { signal, onProgress }: { signal: AbortSignal; onProgress: ByteListener },
    task: (report: ByteListener) => Promise<T>,
  ): Promise<T> {
    const entry = this.#entries.getOrInsertComputed(key, () => ({
      turn: new Semaphore(1),
      listeners: new Set(),
    }));
    entry.listeners.add(onProgress);
    const report: ByteListener = (bytes) => {
      for (const listener of entry.listeners) listener(bytes);
    };
    try {
      return await entry.turn.run(() => task(report), signal);
    } finally {
      entry.listeners.delete(onProgress);
      if (entry.turn.idle && this.#entries.get(key) === entry) this.#entries.delete(key);
    }
  }
}
