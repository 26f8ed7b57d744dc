import type { Row, VersionTable } from "../versions/version-table.js";

/** Positions exceed 2³² within days of heavy writing, so use division instead of shifts. */
const CHUNK_ROWS = 16_384;

/**
 * A queue of all changes since the compacted revision, in order, as rows of the version table. Each
 * change has a permanent position, with `start` ≤ position < `end`.
 */
export class RevisionLog {
  readonly #chunks: (Int32Array | undefined)[] = [];
  readonly #table: VersionTable;
  /** Chunks already dropped from the front of `#chunks`. */
  #dropped = 0;
  #start = 0;
  #end = 0;

  constructor(table: VersionTable) {
    this.#table = table;
  }

  get start(): number {
    return this.#start;
  }

  get end(): number {
    return this.#end;
  }

  /** Bulk-loads rows into an empty log. */
  load(rows: Int32Array): void {
    for (let from = 0; from < rows.length; from += CHUNK_ROWS) {
      const chunk = rows.subarray(from, from + CHUNK_ROWS);
      // The last chunk needs room for appends.
      if (chunk.length < CHUNK_ROWS) this.#chunks.push(withRoom(chunk));
      else this.#chunks.push(chunk);
    }
    this.#end = rows.length;
  }

  push(row: Row): void {
    const index = Math.floor(this.#end / CHUNK_ROWS) - this.#dropped;
    let chunk = this.#chunks[index];
    if (chunk === undefined) {
      chunk = new Int32Array(CHUNK_ROWS);
      this.#chunks[index] = chunk;
    }
    chunk[this.#end % CHUNK_ROWS] = row;
    this.#end++;
  }

  at(place: number): Row {
    return this.#chunks[Math.floor(place / CHUNK_ROWS) - this.#dropped]![place % CHUNK_ROWS]!;
  }

  dropFirst(): void {
    this.#start++;
    if (this.#start % CHUNK_ROWS !== 0) return;
    this.#chunks.shift();
    this.#dropped++;
  }

  /** Returns the first position whose revision is at least `revision`. */
  find(revision: number): number {
    let low = this.#start;
    let high = this.#end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#table.mod(this.at(middle)) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function withRoom(rows: Int32Array): Int32Array {
  const chunk = new Int32Array(CHUNK_ROWS);
  chunk.set(rows);
  return chunk;
}
