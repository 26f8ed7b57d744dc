import { KvError } from "../../api/errors.js";
import type { Bytes } from "../../api/types.js";

/**
 * A snapshot is a stream of frames, all numbers little-endian. Whoever keeps or sends it has checksums of
 * its own, so that each byte is summed up once:
 *
 * - frame: type, payload length (u32 each), payload
 * - `header` (first): "flotilla-kv" and the format version (u32), then revision, compacted
 *   revision, applied index and applied term (f64 each, whole numbers)
 * - `leases`: ID (i64) and TTL in seconds (f64) of each; since version 8 a second record of one, with
 *   the seconds left at its last checkpoint, negative
 * - `versions`: of each version, those of one key side by side, oldest first, keys in order: modified,
 *   created, version (f64 each; version 0 is a deletion), lease (i64), place within its revision, key length,
 *   value length (u32 each), key, value, zeros up to a multiple of 4. From the place on it is a record as
 *   `ByteArena` has them
 * - `auth`, since version 7: users and roles as commands on the log are, each after its length (u32)
 * - `alarms`, since version 9: etcd's `AlarmMember`s, each after its length (u32)
 * - `limits`, since version 10: what prefixes may take, as commands on the log are, each after its length
 * - `end` (last): number of leases, of versions and of frames before it (f64 each)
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

/** What is written: the oldest that can hold it, so that members of the version before can read it. */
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

/** Payload that a frame of many records is cut at; one record may be longer by itself. */
export const FRAME_TARGET_BYTES = 65_536;
/** What no frame of ours exceeds: the longest value consensus lets through is far below. */
const FRAME_MAX_BYTES = 1 << 30;

/** Wraps payloads into frames and counts them. */
export class FrameWriter {
  count = 0;
  /** Of all frames so far. */
  bytes = 0;

  frame(type: FrameType, payload: Uint8Array): Uint8Array {
    const frame = new Uint8Array(FRAME_HEAD + payload.length);
    frame.set(payload, FRAME_HEAD);
    return this.head(type, frame);
  }

  /** Makes a frame of bytes that have room for its head before the payload. */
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
  /** Of the payload in the stream. */
  readonly position: number;
  /** How many there were before this one. */
  readonly before: number;
}

/** Bytes of a version whose key and value have so many. */
export function versionSize(contentLength: number): number {
  return (VERSION_HEAD + contentLength + 3) & ~3;
}

/** Cuts a stream, whatever its chunks, into frames. Throws KvError `corrupt`. */
export async function* readFrames(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Frame, void, undefined> {
  /** Chunks that are not read yet, of so many bytes: joined once there is a whole frame, or a length. */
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
    // The chunk's memory may be used again for the next one.
    const last = pending.pop();
    if (last !== undefined) pending.push(new Uint8Array(last));
  }
  if (bytes > 0) throw corrupt("truncated frame");
}

/** An error that says what is wrong with a snapshot. */
export function corrupt(what: string): KvError {
  return new KvError("corrupt", `etcdserver: corrupt cluster: snapshot refused: ${what}`);
}

/** Of the frame that begins here, by its head. */
function frameSize(bytes: Buffer): number {
  const length = bytes.readUInt32LE(4);
  if (length > FRAME_MAX_BYTES) throw corrupt(`invalid frame length ${length}`);
  return FRAME_HEAD + length;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
