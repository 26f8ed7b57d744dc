/**
 * Delays starts until their unit may run on this machine. The supervisor checks every start here,
 * because sockets, OnFailure= and Upholds= start units long after the agent has looked at them. The
 * supervisor keeps at most one waiting start per unit, for a bounded time.
 */
export class StartGate {
  readonly #waiting = new Set<() => void>();
  /**
   * Undefined until the agent exists. Starts begun by the previous flotillad arrive before that.
   */
  #mayStart: ((unit: string) => boolean) | undefined;

  /** Sets the predicate that allows starts. */
  decideBy(mayStart: (unit: string) => boolean): void {
    this.#mayStart = mayStart;
    this.lookAgain();
  }

  /** Re-evaluates the waiting starts. */
  lookAgain(): void {
    for (const look of [...this.#waiting]) look();
  }

  /** Resolves to true once the unit may start, or to false if `signal` aborts first. */
  ask(unit: string, signal: AbortSignal): boolean | Promise<boolean> {
    if (this.#mayStart?.(unit)) return true;
    return new Promise((resolve) => {
      const look = (): void => {
        const may = this.#mayStart?.(unit) ?? false;
        if (!may && !signal.aborted) return;
        this.#waiting.delete(look);
        signal.removeEventListener("abort", look);
        resolve(may);
      };
      this.#waiting.add(look);
      signal.addEventListener("abort", look);
    });
  }
}
