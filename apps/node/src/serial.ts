/** Runs tasks one at a time, in the order of the calls. Its callers bound the number that wait. */
export class Serial {
  #last: Promise<unknown> = Promise.resolve();

  /** Runs a task once all earlier ones have succeeded or failed, and returns its result. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
