/** Runs a task one at a time. All requests that arrive during a run share the next one. */
export class SingleFlight {
  readonly #task: () => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(task: () => Promise<void>) {
    this.#task = task;
  }

  /** Settles with a run that starts after this call. */
  run(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#last.then(() => {
      this.#next = undefined;
      return this.#task();
    });
    this.#next = next;
    this.#last = next.catch(() => undefined);
    return next;
  }

  /** Resolves when the runs that were requested so far are over. */
  idle(): Promise<void> {
    return this.#last;
  }
}
