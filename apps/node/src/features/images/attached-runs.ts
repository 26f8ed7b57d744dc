/** The one-off containers whose connection passes through this daemon. They stop if it exits. */
export class AttachedRuns {
  /** A daemon that both takes the request and runs the container has two entries for it. */
  readonly #runs = new Set<{ readonly unit: string }>();

  /** Counts a unit as attached until `run` settles. */
  async during<T>(unit: string, run: () => Promise<T>): Promise<T> {
    const entry = { unit };
    this.#runs.add(entry);
    try {
      return await run();
    } finally {
      this.#runs.delete(entry);
    }
  }

  /** Returns the units' names. */
  units(): string[] {
    return [...new Set([...this.#runs].map(({ unit }) => unit))];
  }
}
