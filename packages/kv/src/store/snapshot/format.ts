import type { Bytes } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";

/**
 * A snapshot is a stream of frames, with all numbers little-endian. It has no checksums, because
 * the layers that store and send it add their own, and each byte should be summed only once.
 *
 * - Every frame: type and payload length (u32 each), then the payload.
 * - `header` (first): "flotilla-kv" and the format version (u32), then revision, compacted
 *   revision, applied index and applied term (f64 each, whole numbers).
 * - `leases`: each lease's ID (i64) and TTL in seconds (f64). Since version 8, a checkpointed lease
 *   has a second record with its remaining seconds, negated.
 * - `versions`: one record per version, in key order and oldest first within a key. A record has
 *   mod revision, create revision and version (f64 each; version 0 is a tombstone), lease (i64),
 *   index within the revision, key length and value length (u32 each), key, value, and zero padding
 *   to a multiple of 4. From the index onwards, it has the layout of a `ByteArena` record.
 * - `auth` (since version 7): users and roles, encoded like log commands, each after its length
 *   (u32).
 * - `alarms` (since version 9): etcd's `AlarmMember` messages, each after its length (u32).
 * - `limits` (since version 10): prefix limits, encoded like log commands, each after its length.
 * - `end` (last): the numbers of leases, versions and preceding frames (f64 each).
 */
export const FRAME = {
  header: 1,
  leases: 2,
  versions: 3,
  end: 4,
  auth: 5,
  alarms: 6,
  limits: 7,
} as const;
export type FrameType = (typeof FRAME)[keyof typeof FRAME];

/** A snapshot uses the lowest format that can hold its state, so a rollback can read it until a new feature is used. */
export const FORMAT_VERSION = {
  plain: 6,
  withAuth: 7,
  withCheckpoints: 8,
  withAlarms: 9,
  withLimits: 10,
} as const;
export const MAGIC: Bytes = Buffer.from("flotilla-kv");
export const FRAME_HEAD = 8;
export const LEASE_BYTES = 16;
export const VERSION_HEAD = 44;

/** Target payload size of a frame. A single record may exceed it. */
export const FRAME_TARGET_BYTES = 65_536;
/** Upper bound of a valid frame, far above the largest value that consensus accepts. */
const FRAME_MAX_BYTES = 1 << 30;

/** Wraps payloads into frames and counts them. */
export class FrameWriter {
  count = 0;
  /** Total size of the frames so far. */
  bytes = 0;

  frame(type: FrameType, payload: Uint8Array): Uint8Array {
    const frame = new Uint8Array(FRAME_HEAD + payload.length);
    frame.set(payload, FRAME_HEAD);
    return this.head(type, frame);
  }

  /** Fills in the header of a buffer that has room for it before the payload. */
  head(type: FrameType, frame: Uint8Array): Uint8Array {
    const view = new DataView(frame.buffer, frame.byteOffset, FRAME_HEAD);
    view.setUint32(0, type, true);
    view.setUint32(4, frame.length - FRAME_HEAD, true);
    this.count++;
    this.bytes += frame.length;
    return frame;
  }
}

export interface Frame {
  readonly type: number;
  readonly payload: Buffer;
  /** Offset of the payload in the stream. */
  readonly position: number;
  /** Number of preceding frames. */
  readonly before: number;
}

/** Returns a version record's size, given the length of its key and value. */
export function versionSize(contentLength: number): number {
  return (VERSION_HEAD + contentLength + 3) & ~3;
}

/** Splits a byte stream into frames. Throws KvError `corrupt`. */
export async function* readFrames(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Frame, void, undefined> {
  /** Unparsed chunks. They are joined once they hold a frame header or a complete frame. */
  let pending: Uint8Array[] = [];
  let bytes = 0;
  let needed = FRAME_HEAD;
  let count = 0;
  let position = 0;
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    pending.push(chunk);
    bytes += chunk.length;
    while (bytes >= needed) {
      const joined = pending.length === 1 ? asBuffer(pending[0]!) : Buffer.concat(pending);
      const size = frameSize(joined);
      let rest = joined;
      if (size <= bytes) {
        yield {
          type: joined.readUInt32LE(0),
          payload: joined.subarray(FRAME_HEAD, size),
          position: position + FRAME_HEAD,
          before: count++,
        };
        position += size;
        rest = joined.subarray(size);
      }
      pending = rest.length === 0 ? [] : [rest];
      bytes = rest.length;
      needed = size <= joined.length ? FRAME_HEAD : size;
    }
    // Copy the chunk, because the source may reuse its buffer.
    const last = pending.pop();
    if (last !== undefined) pending.push(new Uint8Array(last));
  }
  if (bytes > 0) throw corrupt("truncated frame");
}

/** An error that says what is wrong with a snapshot. */
export function corrupt(what: string): KvError {
  return new KvError("corrupt", `etcdserver: corrupt cluster: snapshot refused: ${what}`);
}

/** Returns the size of the frame at the start of `bytes`, from its header. */
function frameSize(bytes: Buffer): number {
  const length = bytes.readUInt32LE(4);
  if (length > FRAME_MAX_BYTES) throw corrupt(`invalid frame length ${length}`);
  return FRAME_HEAD + length;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
