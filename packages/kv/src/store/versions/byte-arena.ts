import type { Bytes } from "@flotilla/kv-client";

/** Words (4 bytes) of a slab: 1 MiB. */
const SLAB_WORDS = 262_144;
/** A larger record gets its own slab, so that shared slabs waste little space at the end. */
const SHARED_WORDS_MAX = SLAB_WORDS / 4;
const HEADER_WORDS = 3;
/** Shorter records are copied, because the gaps between them would take as much space. */
const ADOPTED_BYTES_MIN = 64;

interface Slab {
  readonly buffer: ArrayBufferLike;
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
  used: number;
  live: number;
  /** Set for an adopted buffer. The owners of its records lie within [first, end). */
  readonly adopted: { readonly first: number; end: number } | null;
}

/** A record's address, or −1 for none. */
export type Location = number;

/**
 * Stores keys and values outside the JS heap, as records appended to 1 MiB slabs and never
 * overwritten. Reads therefore return views instead of copies (30 ns instead of 2 µs). A view stays
 * valid indefinitely: a dropped slab is garbage collected with its last view. Slabs that are less
 * than half live are evacuated, so the arena takes at most about twice the live bytes, plus one
 * slab.
 *
 * A record holds its owner (a `VersionTable` row), key length, value length, key and value. Large
 * records read from disk are used in place (`adopt`).
 */
export class ByteArena {
  readonly #slabs: (Slab | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  readonly #sparse = new Set<number>();
  #current = -1;
  /** The slot of the buffer that is being adopted. */
  #adopting = -1;
  #reserved = 0;
  #liveWords = 0;

  /** Bytes of all slabs. */
  get reservedBytes(): number {
    return this.#reserved;
  }

  /** Bytes of the live records. */
  get liveBytes(): number {
    return this.#liveWords * 4;
  }

  /** True when `evacuate` has something to do. */
  get hasSparse(): boolean {
    return this.#sparse.size > 0;
  }

  /** Copies a key and a value in. */
  write(owner: number, key: Bytes, value: Bytes): Location {
    const size = recordWords(key.length, value.length);
    const slot = this.#slotFor(size);
    const slab = this.#slabs[slot]!;
    const at = slab.used;
    slab.used += size;
    slab.live += size;
    this.#liveWords += size;
    slab.words[at] = owner;
    slab.words[at + 1] = key.length;
    slab.words[at + 2] = value.length;
    const start = (at + HEADER_WORDS) * 4;
    slab.bytes.set(key, start);
    if (value.length > 0) slab.bytes.set(value, start + key.length);
    return slot * SLAB_WORDS + at;
  }

  /**
   * Uses the record at word `at` of an immutable buffer in place. It has the layout of `write`, but
   * the owner field may hold anything. Owners must ascend. Returns null if it must be copied
   * instead.
   */
  adopt(owner: number, words: Int32Array, at: number): Location | null {
    const length = words[at + 1]! + words[at + 2]!;
    if (length < ADOPTED_BYTES_MIN || at >= SLAB_WORDS) return null;
    const { buffer } = words;
    if (this.#slabs[this.#adopting]?.buffer !== buffer) {
      this.settle();
      this.#adopting = this.#add(buffer, buffer.byteLength >>> 2, { first: owner, end: owner });
    }
    const slab = this.#slabs[this.#adopting]!;
    slab.adopted!.end = owner + 1;
    const size = HEADER_WORDS + ((length + 3) >>> 2);
    slab.live += size;
    this.#liveWords += size;
    return this.#adopting * SLAB_WORDS + at;
  }

  /** Finishes adopting the current buffer. */
  settle(): void {
    const slot = this.#adopting;
    this.#adopting = -1;
    if (slot >= 0) this.#review(slot);
  }

  /** Frees a record, and drops its slab if it was the last. */
  free(location: Location): void {
    const slot = slotOf(location);
    const slab = this.#slabs[slot]!;
    const at = location % SLAB_WORDS;
    const size = recordWords(slab.words[at + 1]!, slab.words[at + 2]!);
    slab.live -= size;
    this.#liveWords -= size;
    if (slot !== this.#current && slot !== this.#adopting) this.#review(slot);
  }

  key(location: Location): Bytes {
    const slab = this.#slabs[slotOf(location)]!;
    const at = location % SLAB_WORDS;
    return new Uint8Array(slab.buffer, (at + HEADER_WORDS) * 4, slab.words[at + 1]!);
  }

  keyLength(location: Location): number {
    return this.#slabs[slotOf(location)]!.words[(location % SLAB_WORDS) + 1]!;
  }

  value(location: Location): Bytes {
    const slab = this.#slabs[slotOf(location)]!;
    const at = location % SLAB_WORDS;
    const start = (at + HEADER_WORDS) * 4 + slab.words[at + 1]!;
    return new Uint8Array(slab.buffer, start, slab.words[at + 2]!);
  }

  /** Returns the adjacent key and value as one view. */
  keyAndValue(location: Location): Bytes {
    const slab = this.#slabs[slotOf(location)]!;
    const at = location % SLAB_WORDS;
    const length = slab.words[at + 1]! + slab.words[at + 2]!;
    return new Uint8Array(slab.buffer, (at + HEADER_WORDS) * 4, length);
  }

  /** Bytes of key and value. */
  length(location: Location): number {
    const { words } = this.#slabs[slotOf(location)]!;
    const at = location % SLAB_WORDS;
    return words[at + 1]! + words[at + 2]!;
  }

  /**
   * Empties one sparse slab. Each live record, whose owner's `locationOf` still points to it, is
   * copied to the current slab and reported to `moved`. It copies half a slab at most, in under a
   * millisecond.
   */
  evacuate(
    locationOf: (owner: number) => Location,
    moved: (owner: number, location: Location) => void,
  ): void {
    const [slot] = this.#sparse;
    if (slot === undefined) return;
    const slab = this.#slabs[slot]!;
    this.#liveWords -= slab.live;
    const move = (owner: number, location: Location): void =>
      moved(owner, this.write(owner, this.key(location), this.value(location)));
    if (slab.adopted === null) {
      visitRecords(slab, (owner, at) => {
        const location = slot * SLAB_WORDS + at;
        if (locationOf(owner) === location) move(owner, location);
      });
    } else {
      for (let owner = slab.adopted.first; owner < slab.adopted.end; owner++) {
        const location = locationOf(owner);
        if (slotOf(location) === slot) move(owner, location);
      }
    }
    this.#drop(slot);
  }

  /** Also marks slabs that are less than three quarters live for `evacuate`. */
  gather(): void {
    for (const [slot, slab] of this.#slabs.entries()) {
      if (slab === undefined || slot === this.#current || slot === this.#adopting) continue;
      if (slab.live * 4 < slab.used * 3) this.#sparse.add(slot);
    }
  }

  #slotFor(size: number): number {
    if (size > SHARED_WORDS_MAX) return this.#open(size);
    const current = this.#slabs[this.#current];
    if (current !== undefined && current.used + size <= SLAB_WORDS) return this.#current;
    const full = this.#current;
    this.#current = this.#open(SLAB_WORDS);
    if (current !== undefined) this.#review(full);
    return this.#current;
  }

  #open(size: number): number {
    return this.#add(new ArrayBuffer(size * 4), 0, null);
  }

  #add(buffer: ArrayBufferLike, used: number, adopted: Slab["adopted"]): number {
    const slot = this.#freeSlots.pop() ?? this.#slabs.length;
    const words = new Uint32Array(buffer, 0, buffer.byteLength >>> 2);
    this.#slabs[slot] = { buffer, words, bytes: new Uint8Array(buffer), used, live: 0, adopted };
    this.#reserved += buffer.byteLength;
    return slot;
  }

  /** Drops a closed slab if it is empty, or marks it for evacuation if less than half is live. */
  #review(slot: number): void {
    const { live, used } = this.#slabs[slot]!;
    if (live === 0) this.#drop(slot);
    else if (live * 2 < used) this.#sparse.add(slot);
  }

  #drop(slot: number): void {
    this.#reserved -= this.#slabs[slot]!.buffer.byteLength;
    this.#slabs[slot] = undefined;
    this.#sparse.delete(slot);
    this.#freeSlots.push(slot);
  }
}

function visitRecords(slab: Slab, visit: (owner: number, at: number) => void): void {
  const { words, used } = slab;
  for (let at = 0; at < used; at += recordWords(words[at + 1]!, words[at + 2]!)) {
    visit(words[at]!, at);
  }
}

function slotOf(location: Location): number {
  return Math.floor(location / SLAB_WORDS);
}

function recordWords(keyLength: number, valueLength: number): number {
  return HEADER_WORDS + ((keyLength + valueLength + 3) >>> 2);
}
