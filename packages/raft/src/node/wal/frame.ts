import { crc32 } from "node:zlib";

/*
 * Frame layout, little-endian, zero-padded to a multiple of 8 bytes:
 *
 *    0  u32  CRC-32 over bytes [4, 32 + length)
 *    4  u32  payload length
 *    8  u8   frame type; u24 detail (an entry's type, or a commit record's order checksum)
 *   12  u32  the segment's nonce, so that a frame from another segment, or one embedded in
 *            a payload, is never mistaken for a frame of this segment
 *   16  u64  term
 *   24  u64  index
 *   32  payload
 */

const NO_BYTES: Uint8Array = new Uint8Array(0);
/** Bytes before a frame's payload. */
export const FRAME_HEADER = 32;

/** The disk's atomic write unit, in bytes. */
const SECTOR = 512;

/**
 * Rounds up to a sector boundary. Batches start on one, so a write never touches a sector with an
 * earlier batch's synced data, and a torn sector damages only the batch being written.
 */
export function nextSector(at: number): number {
  return (at + SECTOR - 1) & ~(SECTOR - 1);
}

/** Frame types. Each defines the meaning of the frame's `term` and `index`. */
export const FrameType = {
  /** Segment header. Term and index are the preceding entry's; payload: {@link SegmentHead}. */
  Segment: 1,
  /** One entry of the log. */
  Entry: 2,
  /** Hard state: the current term, the commit index, and the vote as a u64 payload. */
  HardState: 3,
  /** A snapshot of (term, index) is durable; detail: {@link SnapshotDetail}. */
  Snapshot: 4,
  /**
   * Ends a batch. `term` is the batch's length in bytes up to this frame, `index` its sequence
   * number, and `detail` its order checksum.
   */
  Commit: 5,
} as const;
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

/** How a snapshot marker affects the log. */
export const SnapshotDetail = {
  /** A local snapshot. The log continues unchanged. */
  Taken: 0,
  /**
   * A snapshot from the leader. The log restarts after it. This cannot be inferred from its index,
   * which may precede a deposed leader's entries whose start has already been deleted.
   */
  Restart: 1,
} as const;

export interface Frame {
  readonly type: number;
  /** An entry's type, a {@link SnapshotDetail}, or a commit record's order checksum (0 if none). */
  readonly detail: number;
  readonly term: number;
  readonly index: number;
  /** A view of the read buffer. */
  readonly payload: Uint8Array;
  /** Bytes on disk, padding included. */
  readonly size: number;
}

/** Bytes a payload of `length` takes as a frame. */
export function frameSize(length: number): number {
  return FRAME_HEADER + ((length + 7) & ~7);
}

/** A reusable buffer that collects the frames for one write. */
export class FrameBuffer {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;
  #order = 0;

  constructor(capacity: number = 64 * 1024) {
    this.#bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get length(): number {
    return this.#length;
  }

  /** The gathered bytes, valid until the next `clear`. */
  bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Empties the buffer and shrinks it to at most `keep` bytes. */
  clear(keep: number): void {
    this.#length = 0;
    this.#order = 0;
    if (this.#bytes.length <= keep) return;
    this.#bytes = new Uint8Array(keep);
    this.#view = new DataView(this.#bytes.buffer);
  }

  add(
    nonce: number,
    type: FrameType,
    detail: number,
    term: number,
    index: number,
    payload: Uint8Array,
  ): void {
    const at = this.#length;
    const size = frameSize(payload.length);
    this.#reserve(at + size);
    const view = this.#view;
    const end = at + FRAME_HEADER + payload.length;
    view.setUint32(at + 4, payload.length, true);
    view.setUint32(at + 8, type | (detail << 8), true);
    view.setUint32(at + 12, nonce, true);
    setUint64(view, at + 16, term);
    setUint64(view, at + 24, index);
    this.#bytes.set(payload, at + FRAME_HEADER);
    this.#bytes.fill(0, end, at + size);
    view.setUint32(at, crc32(this.#bytes.subarray(at + 4, end)), true);
    this.#order = crc32(this.#bytes.subarray(at, at + 4), this.#order);
    this.#length = at + size;
  }

  /** Ends the batch with a commit record. `batch` is its sequence number in the log. */
  addCommit(nonce: number, batch: number): void {
    this.add(nonce, FrameType.Commit, orderOf(this.#order), this.#length, batch, NO_BYTES);
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(length, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}

/** The frame at `at`, or null where there is no whole and undamaged one of this segment. */
export function readFrame(bytes: Uint8Array, at: number, nonce: number | null): Frame | null {
  if (at + FRAME_HEADER > bytes.length) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const length = view.getUint32(at + 4, true);
  const end = at + FRAME_HEADER + length;
  if (end > bytes.length) return null;
  if (nonce !== null && view.getUint32(at + 12, true) !== nonce) return null;
  if (view.getUint32(at, true) !== crc32(bytes.subarray(at + 4, end))) return null;
  return {
    type: bytes[at + 8]!,
    detail: view.getUint32(at + 8, true) >>> 8,
    term: getUint64(view, at + 16),
    index: getUint64(view, at + 24),
    payload: bytes.subarray(at + FRAME_HEADER, end),
    size: frameSize(length),
  };
}

/** The frames up to a commit record, or up to the first invalid frame. */
export interface Batch {
  readonly frames: readonly { readonly frame: Frame; readonly at: number }[];
  readonly commit: Frame | null;
  /** The offset of the commit record, or of the invalid frame. */
  readonly at: number;
  /** The computed order checksum, to compare with the commit record's. */
  readonly order: number;
}

/** Reads frames from `from` on. `begun` is the batch's start, before any segment header. */
export function readBatch(bytes: Uint8Array, begun: number, from: number, nonce: number): Batch {
  const frames: { frame: Frame; at: number }[] = [];
  let order = begun < from ? crc32(bytes.subarray(begun, begun + 4)) : 0;
  let at = from;
  for (;;) {
    const frame = readFrame(bytes, at, nonce);
    if (!frame) return { frames, commit: null, at, order: 0 };
    if (frame.type === FrameType.Commit)
      return { frames, commit: frame, at, order: orderOf(order) };
    frames.push({ frame, at });
    order = crc32(bytes.subarray(at, at + 4), order);
    at += frame.size;
  }
}

/**
 * Returns the order checksum: 24 bits of the CRC-32 over a batch's frame CRCs. It detects frames
 * that a misdirected write duplicated or swapped, which are each valid on their own. 0 is reserved
 * for logs without this checksum.
 */
function orderOf(crc: number): number {
  return crc >>> 8 || 1;
}

/**
 * Returns the offset of the first valid commit record at or after `from`, or −1. Such a record is
 * evidence that damage before it is not a torn tail.
 */
export function findCommit(bytes: Uint8Array, from: number, nonce: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = (from + 7) & ~7; at + FRAME_HEADER <= bytes.length; at += 8) {
    if (bytes[at + 8] !== FrameType.Commit || view.getUint32(at + 12, true) !== nonce) continue;
    if (view.getUint32(at + 4, true) === 0 && readFrame(bytes, at, nonce)) return at;
  }
  return -1;
}

/**
 * True if the last batch, which starts at `begun` and is damaged at `at`, is a torn write: its
 * commit record at `commit` reached the disk, but earlier sectors did not. Unwritten sectors still
 * hold the preallocated zeros, whereas bit rot leaves other data.
 */
export function lacksSectors(
  bytes: Uint8Array,
  { begun, at, commit }: { readonly begun: number; readonly at: number; readonly commit: number },
  nonce: number,
): boolean {
  const record = readFrame(bytes, commit, nonce);
  if (record?.term !== commit - begun || !isZero(bytes, commit + record.size)) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  // The length field is in the frame's first sector.
  const end = Math.min(at + frameSize(view.getUint32(at + 4, true)), commit);
  for (let sector = at & ~(SECTOR - 1); sector < end; sector += SECTOR) {
    if (isZero(bytes.subarray(sector, sector + SECTOR), 0)) return true;
  }
  return false;
}

/** True when all of `bytes[from, end)` is zero. */
export function isZero(bytes: Uint8Array, from: number): boolean {
  let at = from;
  for (; at < bytes.length && (bytes.byteOffset + at) % 8 !== 0; at++) {
    if (bytes[at] !== 0) return false;
  }
  const words = (bytes.length - at) >> 3;
  if (words > 0) {
    const wide = new Float64Array(bytes.buffer, bytes.byteOffset + at, words);
    // As a float, -0 equals 0, but it has its sign bit set.
    for (let word = 0; word < words; word++) {
      if (wide[word] !== 0 || Object.is(wide[word], -0)) return false;
    }
    at += words * 8;
  }
  for (; at < bytes.length; at++) if (bytes[at] !== 0) return false;
  return true;
}

/** Writes a safe integer ≥ 0 as little-endian u64. */
export function setUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / 4294967296), true);
}

/** Reads a little-endian u64, which must be a safe integer. */
export function getUint64(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 4294967296 + view.getUint32(at, true);
}
