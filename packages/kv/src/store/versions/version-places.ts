import type { StoredState } from "@flotilla/raft/node";
import { VERSION_HEAD, versionSize } from "../snapshot/format.js";
import type { Steps } from "../turns.js";
import { type Row, STORED_BYTES_MIN, type VersionTable } from "./version-table.js";

interface Frame {
  /** Offset of the frame's first version in the snapshot. */
  readonly position: number;
  readonly rows: Int32Array;
  /** Offset of each row's key, relative to `position`. */
  readonly offsets: Uint32Array;
}

/**
 * Records the positions of versions in a snapshot, so that they can be read from it once it is
 * durable. It covers all versions already on disk, because the previous snapshot will be deleted.
 * With `isFull`, it covers those in memory too.
 */
export class VersionPlaces {
  readonly #table: VersionTable;
  readonly #isFull: boolean;
  readonly #frames: Frame[] = [];

  constructor(table: VersionTable, isFull: boolean) {
    this.#table = table;
    this.#isFull = isFull;
  }

  get isEmpty(): boolean {
    return this.#frames.length === 0;
  }

  /** Notes the rows of a frame whose first version is at `position`. */
  add(position: number, rows: readonly Row[]): void {
    const table = this.#table;
    const noted: Row[] = [];
    const offsets: number[] = [];
    let at = 0;
    for (const row of rows) {
      const length = table.length(row);
      const isWanted =
        table.isOnDisk(row) || (this.#isFull && length - table.keyLength(row) >= STORED_BYTES_MIN);
      if (isWanted) {
        noted.push(row);
        offsets.push(at + VERSION_HEAD);
      }
      at += versionSize(length);
    }
    if (noted.length === 0) return;
    this.#frames.push({
      position,
      rows: Int32Array.from(noted),
      offsets: Uint32Array.from(offsets),
    });
  }

  /**
   * Moves the recorded versions to `file`, whose contents are `state`, releasing memory and older
   * files. A row newer than the snapshot's `revision` has been freed and reused, and is skipped.
   */
  *moveSteps(file: number, state: StoredState, revision: number): Steps<void> {
    const table = this.#table;
    for (const { position, rows, offsets } of this.#frames) {
      // A newer snapshot contains these versions too.
      if (!table.disk.isNewest(state)) return;
      for (const [at, row] of rows.entries()) {
        if (table.mod(row) > revision || !table.isHeld(row)) continue;
        table.moveToDisk(row, file, position + offsets[at]!);
      }
      yield;
    }
  }
}
