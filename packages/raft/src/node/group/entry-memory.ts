/** Slab size. An entry larger than a quarter of this gets its own buffer. */
const SLAB_BYTES = 64 * 1024;

/**
 * A slab allocator for this member's new entries. The log releases entries in allocation order, so
 * each slab is freed as a whole. Separate small arrays would each need an off-heap allocation and
 * add garbage collection work.
 */
export class EntryMemory {
  #slab = new Uint8Array(SLAB_BYTES);
  #used = 0;

  /** Allocates `length` zeroed bytes. */
  take(length: number): Uint8Array {
    if (length > SLAB_BYTES / 4) return new Uint8Array(length);
    if (this.#used + length > SLAB_BYTES) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += length;
    return this.#slab.subarray(at, this.#used);
  }
}
