/** Lets each machine do one task at a time, and a limited number of machines at once. */
export class Slots {
  readonly #limit: number;
  readonly #busy = new Set<string>();
  readonly #waiting: { readonly machine: string; readonly begin: () => void }[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Resolves when it is the caller's turn, which lasts until the result is disposed of. */
  async take(machine: string): Promise<Disposable> {
    await new Promise<void>((begin) => {
      this.#waiting.push({ machine, begin });
      this.#admit();
    });
    return {
      [Symbol.dispose]: () => {
        this.#busy.delete(machine);
        this.#admit();
      },
    };
  }

  #admit(): void {
    for (const waiter of [...this.#waiting]) {
      if (this.#busy.size >= this.#limit) return;
      if (this.#busy.has(waiter.machine)) continue;
      this.#busy.add(waiter.machine);
      this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
      waiter.begin();
    }
  }
}
