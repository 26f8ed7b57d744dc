import type { Random } from "../random.js";

/** The disk's atomic write unit, in bytes. */
const SECTOR = 512;

/** Simulates a write of `bytes[from, to)` that stopped after `kept` bytes, by zeroing the rest. */
export function cutShort(bytes: Uint8Array, from: number, to: number, kept: number): void {
  bytes.fill(0, from + kept, to);
}

/**
 * Zeroes random sectors of `bytes[from, to)`, where `from` is a sector boundary. Returns true if
 * any were lost.
 */
export function loseSectors(bytes: Uint8Array, from: number, to: number, random: Random): boolean {
  const share = random.pick([0.1, 0.5, 0.9]);
  let lost = false;
  for (let at = from; at < to; at += SECTOR) {
    if (!random.chance(share)) continue;
    bytes.fill(0, at, Math.min(to, at + SECTOR));
    lost = true;
  }
  return lost;
}

/** Flips up to three bits in `bytes[0, end)`, or overwrites one whole sector there. */
export function rotBits(bytes: Uint8Array, end: number, random: Random): void {
  const sectors = Math.floor(end / SECTOR);
  if (sectors > 0 && random.chance(0.3)) {
    const at = random.int(sectors) * SECTOR;
    const garbage = random.chance(0.5);
    for (let i = at; i < at + SECTOR; i++) bytes[i] = garbage ? random.int(256) : 0;
    return;
  }
  for (let i = random.between(1, 3); i > 0; i--) {
    const at = random.int(end);
    bytes[at] = bytes[at]! ^ (1 << random.int(8));
  }
}
