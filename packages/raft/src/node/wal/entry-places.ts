/** Consecutive entries in one segment. Other frames may lie between them. */
interface Run {
  readonly path: string;
  readonly nonce: number;
  /** Index of the first entry. */
  readonly first: number;
  /** The file offset of each entry's frame. */
  readonly offsets: number[];
  /** The end offset of the last frame. */
  end: number;
}

/** A range of a segment that contains consecutive entries. */
export interface EntryRange {
  readonly path: string;
  readonly nonce: number;
  /** The file offset of each entry's frame. */
  readonly offsets: readonly number[];
  readonly end: number;
}

/** Maps log indexes to positions on disk, using 8 bytes per entry. */
export class EntryPlaces {
  #runs: Run[] = [];

  /** Records that entry `index` is at [offset, end) of a segment, discarding any later entries. */
  add(
    { path, nonce }: Pick<Run, "path" | "nonce">,
    index: number,
    offset: number,
    end: number,
  ): void {
    const runs = this.#runs;
    while (runs.length > 0 && runs[runs.length - 1]!.first >= index) runs.pop();
    const last = runs[runs.length - 1];
    if (last !== undefined && index < last.first + last.offsets.length) {
      last.offsets.length = index - last.first;
    }
    if (last?.path === path) {
      last.offsets.push(offset);
      last.end = end;
    } else {
      runs.push({ path, nonce, first: index, offsets: [offset], end });
    }
  }

  /** Allows the positions of entries up to `index` to be dropped. */
  release(index: number): void {
    const kept = this.#runs.findIndex(({ first, offsets }) => first + offsets.length - 1 > index);
    this.#runs.splice(0, kept < 0 ? this.#runs.length : kept);
  }

  clear(): void {
    this.#runs = [];
  }

  /**
   * Locates a contiguous prefix of [low, high): at least one entry, and otherwise at most
   * `maxBytes` of the file. Returns null if `low` is unknown.
   */
  find(low: number, high: number, maxBytes: number): EntryRange | null {
    const run = this.#runs.findLast(({ first }) => first <= low);
    if (run === undefined || low >= run.first + run.offsets.length) return null;
    const { path, nonce, first, offsets } = run;
    const from = low - first;
    const most = Math.min(high - first, offsets.length);
    const endOf = (at: number): number => offsets[at + 1] ?? run.end;
    let to = from + 1;
    while (to < most && endOf(to) - offsets[from]! <= maxBytes) to++;
    return { path, nonce, offsets: offsets.slice(from, to), end: endOf(to - 1) };
  }
}
