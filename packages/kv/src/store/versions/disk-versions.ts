import type { Bytes } from "@flotilla/kv-client";
import type { StoredState } from "@flotilla/raft/node";
import { replaced } from "../pins.js";
import type { Location } from "./byte-arena.js";

/**
 * Maximum open snapshot files: the newest, and older ones with compacted versions that are still
 * being read. Each keeps its full size on disk.
 */
const FILES_MAX = 4;
/** The highest disk location. Memory locations are 0 and up, and −1 means none. */
const FIRST = -2;

interface File {
  readonly state: StoredState;
  /** Number of versions located in this file. */
  versions: number;
}

/**
 * Keys and values that are read from snapshot files, for a store larger than its memory budget. A
 * location encodes a file and the offset of the key in its state. The value follows the key.
 */
export class DiskVersions {
  readonly #files: (File | undefined)[] = [];
  #newest = -1;
  #isClosed = false;

  /** Registers a file and returns its number, or null if too many files are still in use. */
  open(state: StoredState): number | null {
    let file = this.#files.indexOf(undefined);
    if (file < 0) file = this.#files.length;
    if (file === FILES_MAX) {
      state.close();
      return null;
    }
    this.release();
    this.#files[file] = { state, versions: 0 };
    this.#newest = file;
    return file;
  }

  get isEmpty(): boolean {
    return this.#files.every((file) => file === undefined || file.versions === 0);
  }

  /** Unmarks the newest file, so that it is closed like the older ones once it is unused. */
  release(): void {
    const before = this.#newest;
    this.#newest = -1;
    if (before >= 0) this.#review(before);
  }

  /** Whether `state` is the newest file, which alone takes versions. File numbers are reused. */
  isNewest(state: StoredState): boolean {
    return this.#files[this.#newest]?.state === state;
  }

  /** Records that a version is at `position` of a file's state, and returns its location. */
  put(file: number, position: number): Location {
    this.#files[file]!.versions++;
    return FIRST - (position * FILES_MAX + file);
  }

  /** Frees a version. Its file is closed if that was the last one, unless it is the newest file. */
  free(location: Location): void {
    const file = (FIRST - location) % FILES_MAX;
    this.#files[file]!.versions--;
    this.#review(file);
  }

  /**
   * Reads bytes [from, to) of the key and value.
   *
   * @throws RaftError if the data is unreadable or damaged, which stops the member; KvError
   * `cancelled` if the state was replaced
   */
  read(location: Location, from: number, to: number): Bytes {
    if (this.#isClosed) throw replaced();
    const place = FIRST - location;
    const { state } = this.#files[place % FILES_MAX]!;
    return state.read(Math.floor(place / FILES_MAX) + from, to - from);
  }

  /** Prefetches the bytes for `read`. Returns null if there is nothing to wait for. */
  prefetch(location: Location, from: number, to: number): Promise<void> | null {
    if (this.#isClosed) return null;
    const place = FIRST - location;
    const { state } = this.#files[place % FILES_MAX]!;
    return state.prefetch(Math.floor(place / FILES_MAX) + from, to - from);
  }

  /** Closes all files, after the state has been replaced. */
  close(): void {
    this.#isClosed = true;
    for (const file of this.#files) file?.state.close();
  }

  #review(file: number): void {
    const { state, versions } = this.#files[file]!;
    if (versions > 0 || file === this.#newest) return;
    state.close();
    this.#files[file] = undefined;
  }
}
