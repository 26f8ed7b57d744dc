/** Maximum number of revisions whose time is kept. */
const KNOWN_MAX = 10_000;

/** The revisions after the previous mark, up to this one, happened at this time. `null` is unknown. */
export type Mark = readonly [revision: number, timeMs: number | null];

/** Returns the time of a revision from marks in ascending order. */
export function timeIn(marks: readonly Mark[], revision: number): number | undefined {
  return marks[indexOf(marks, revision)]?.[1] ?? undefined;
}

/** Returns the index of the first mark at or after a revision. */
function indexOf(marks: readonly Mark[], revision: number): number {
  let low = 0;
  let high = marks.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (marks[middle]![0] < revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Records when this node saw each store revision, because revisions carry no timestamp. When it is
 * full, the oldest half is dropped.
 */
export class RevisionClock {
  readonly #now: () => number;
  #marks: Mark[] = [];

  constructor(now: () => number = Date.now) {
    this.#now = now;
  }

  /** The newest revision that was noted, or 0. */
  get newest(): number {
    return this.#marks.at(-1)?.[0] ?? 0;
  }

  /** Records that all revisions up to `revision` have happened by now. */
  note(revision: number): void {
    if (revision > this.newest) this.#add([revision, this.#now()]);
  }

  /** Records that the revisions up to `revision` happened while this node was not watching. */
  skip(revision: number): void {
    // The store was restored to an earlier state.
    if (revision < this.newest) this.#marks = [];
    if (revision > this.newest) this.#add([revision, null]);
  }

  /** Returns milliseconds since the epoch, or undefined if this node did not see the revision. */
  timeOf(revision: number): number | undefined {
    return timeIn(this.#marks, revision);
  }

  /** Returns the marks of the revisions after this one. */
  after(revision: number): readonly Mark[] {
    return this.#marks.slice(indexOf(this.#marks, revision + 1));
  }

  #add(mark: Mark): void {
    if (this.#marks.length === KNOWN_MAX) {
      const half = KNOWN_MAX / 2;
      this.#marks = [[this.#marks[half]![0], null], ...this.#marks.slice(half + 1)];
    }
    this.#marks.push(mark);
  }
}
