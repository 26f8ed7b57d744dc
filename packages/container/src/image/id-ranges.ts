import { createHash } from "node:crypto";

/** The number of user and group IDs that a container has. */
export const ID_COUNT: number = 1 << 18;

/** Inside the range that systemd reserves for containers, far above what /etc/subuid hands out. */
const FIRST_ID = 0x3000_0000;
const RANGES = 4094;

/**
 * Gives each container its own range of host IDs. Nothing on disk depends on the range, because
 * layers and volumes are mounted with an ID mapping.
 */
export class IdRanges {
  readonly #used = new Set<number>();

  /** The first ID of a free range. If all are in use, containers share one. */
  allocate(name: string): number {
    const preferred = createHash("sha256").update(name).digest().readUInt32BE(0);
    const firstOf = (offset: number): number =>
      FIRST_ID + ((preferred + offset) % RANGES) * ID_COUNT;
    let offset = 0;
    while (offset < RANGES && this.#used.has(firstOf(offset))) offset++;
    this.reserve(firstOf(offset));
    return firstOf(offset);
  }

  /** Marks the range of an adopted container as used. */
  reserve(first: number): void {
    this.#used.add(first);
  }

  release(first: number): void {
    this.#used.delete(first);
  }
}
