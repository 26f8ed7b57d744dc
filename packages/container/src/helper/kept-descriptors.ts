/** The descriptors that a helper stores for later processes, by sandbox. */
export class KeptDescriptors {
  readonly #bySandbox = new Map<
    string,
    readonly { readonly id: string; readonly name: string }[]
  >();

  /** Newest first, as systemd hands them out. */
  of(sandbox: string): readonly { readonly id: string; readonly name: string }[] {
    return this.#bySandbox.get(sandbox) ?? [];
  }

  add(sandbox: string, id: string, name: string): void {
    this.#bySandbox.set(sandbox, [{ id, name }, ...this.of(sandbox)]);
  }

  remove(id: string): void {
    for (const [sandbox, kept] of this.#bySandbox) {
      const left = kept.filter((one) => one.id !== id);
      if (left.length > 0) this.#bySandbox.set(sandbox, left);
      else this.#bySandbox.delete(sandbox);
    }
  }
}
