import type { Row } from "../store/versions/version-table.js";

const INITIAL = 4096;

/** A growable list of version table rows, four bytes each. */
export class RowList {
  #rows = new Int32Array(INITIAL);
  #size = 0;

  push(row: Row): void {
    if (this.#size === this.#rows.length) {
      const grown = new Int32Array(2 * this.#size);
      grown.set(this.#rows);
      this.#rows = grown;
    }
    this.#rows[this.#size++] = row;
  }

  /** A view of all rows. */
  get rows(): Int32Array<ArrayBuffer> {
    return this.#rows.subarray(0, this.#size);
  }
}
