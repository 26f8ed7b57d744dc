/** The terms of a log's entries, run-length encoded because they change only with elections. */
export class Terms {
  /** Each run lasts from its `first` index until the next run. */
  readonly #runs: { readonly first: number; readonly term: number }[] = [];

  /** Records the term of entry `index`, discarding any later entries. */
  set(index: number, term: number): void {
    const runs = this.#runs;
    while (runs.length > 0 && runs[runs.length - 1]!.first >= index) runs.pop();
    if (runs[runs.length - 1]?.term !== term) runs.push({ first: index, term });
  }

  /** The term of an entry that was set and not dropped. */
  at(index: number): number {
    const runs = this.#runs;
    let at = runs.length - 1;
    while (runs[at]!.first > index) at--;
    return runs[at]!.term;
  }

  dropBefore(index: number): void {
    const kept = this.#runs.findIndex((_, at) => (this.#runs[at + 1]?.first ?? index + 1) > index);
    if (kept > 0) this.#runs.splice(0, kept);
  }

  clear(): void {
    this.#runs.length = 0;
  }
}
