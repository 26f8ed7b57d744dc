import type { UnitStatus } from "./types.js";

/** The subscribers to unit state changes. */
export class StatusListeners {
  readonly #listeners = new Set<(status: UnitStatus) => void>();

  /** Adds a listener and returns a function that removes it. */
  add(listener: (status: UnitStatus) => void): () => void {
    // Wrapped, so that a function added twice is called twice and removed separately.
    const own = (status: UnitStatus): void => listener(status);
    this.#listeners.add(own);
    return () => {
      this.#listeners.delete(own);
    };
  }

  clear(): void {
    this.#listeners.clear();
  }

  /**
   * Calls the listeners. An exception is rethrown as uncaught, so that it cannot disrupt a unit.
   */
  notify(status: UnitStatus): void {
    for (const listener of this.#listeners) {
      try {
        listener(status);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
