/** The interner is cleared at this size. That loses only the sharing, not correctness. */
const ENTRIES_MAX = 16_384;

/** Returns one object for equal keys, so that results cached on it are shared. */
export class Interner<T> {
  readonly #values = new Map<string, T>();

  get(key: string, make: () => T): T {
    let value = this.#values.get(key);
    if (value === undefined) {
      if (this.#values.size >= ENTRIES_MAX) this.#values.clear();
      value = make();
      this.#values.set(key, value);
    }
    return value;
  }
}
