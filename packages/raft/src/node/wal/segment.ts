import { randomInt } from "node:crypto";
import { crc32c } from "node:zlib";
import { RaftError } from "../../index.js";
import { type Disk, type DiskFile, readAll, writeAll } from "../disk/disk.js";
import {
  FRAME_HEADER,
  type FrameBuffer,
  FrameType,
  getUint64,
  readFrame,
  setUint64,
} from "./frame.js";
import type { WalIdentity } from "./types.js";

/** Version of the layout; a newer one is refused. */
const WAL_VERSION = 3;
/** Header bytes before the cluster ID: version, member ID, sequence number and file size. */
export const HEAD_FIELDS = 32;
const NAME = /^([0-9a-f]{16})\.wal$/;
/** Zeros are written in pieces, so that one preallocation does not hold a pool thread for long. */
const ZEROS: Uint8Array = new Uint8Array(256 * 1024);

/** The advice in errors about files in an older format. */
export const OLDER_RELEASE: string =
  "written by an older release, not damaged; save a snapshot with that release and restore it with this one";

/** A preallocated file of the log. */
export interface Segment {
  readonly file: DiskFile;
  readonly path: string;
  readonly size: number;
}

/** The header, which is a segment's first frame. */
export interface SegmentHead extends WalIdentity {
  readonly sequence: number;
  /** Index and term of the last entry before this segment. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly nonce: number;
  /** Bytes of the frame. */
  readonly size: number;
}

export function segmentName(sequence: number): string {
  return `${sequence.toString(16).padStart(16, "0")}.wal`;
}

/** Sequence number in a segment's name, or null for another file. */
export function segmentSequence(name: string): number | null {
  const match = NAME.exec(name);
  return match ? Number.parseInt(match[1]!, 16) : null;
}

/** Creates a durable, zero-filled file, so that later writes have space and change no metadata. */
export async function preallocate(disk: Disk, path: string, size: number): Promise<Segment> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  try {
    for (let at = 0; at < size; at += ZEROS.length) {
      await writeAll(file, ZEROS.subarray(0, Math.min(ZEROS.length, size - at)), at);
    }
    await file.sync();
  } catch (error) {
    await file.close();
    await disk.remove(path);
    throw error;
  }
  return { file, path, size };
}

export function newNonce(): number {
  return randomInt(1, 0xffffffff);
}

export function addHead(
  frames: FrameBuffer,
  identity: WalIdentity,
  nonce: number,
  sequence: number,
  size: number,
  last: { index: number; term: number },
): void {
  const cluster = new TextEncoder().encode(identity.clusterId);
  const payload = new Uint8Array(HEAD_FIELDS + cluster.length);
  const view = new DataView(payload.buffer);
  view.setUint32(0, WAL_VERSION, true);
  setUint64(view, 8, identity.id);
  setUint64(view, 16, sequence);
  setUint64(view, 24, size);
  payload.set(cluster, HEAD_FIELDS);
  frames.add(nonce, FrameType.Segment, 0, last.term, last.index, payload);
}

/** Parses the header, or describes its damage. `sequence` is the number in the file name. */
export function readHead(
  bytes: Uint8Array,
  sequence: number,
): SegmentHead | { readonly offset: number; readonly what: string } {
  const frame = readFrame(bytes, 0, null);
  if (!frame || frame.type !== FrameType.Segment || frame.payload.length < 4) {
    const earlier = earlierVersion(bytes);
    const what = earlier === null ? "the segment header is damaged" : otherLayout(earlier);
    return { offset: 0, what };
  }
  const { payload } = frame;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  const version = view.getUint32(0, true);
  if (version !== WAL_VERSION || payload.length < HEAD_FIELDS) {
    return { offset: 0, what: otherLayout(version) };
  }
  const [id, named, size] = [getUint64(view, 8), getUint64(view, 16), getUint64(view, 24)];
  const { index: lastIndex, term: lastTerm } = frame;
  if (![id, named, size, lastIndex, lastTerm].every(Number.isSafeInteger)) {
    return { offset: 0, what: "invalid number in the segment header" };
  }
  if (named !== sequence)
    return { offset: 0, what: `the file was renamed: its header says segment ${named}` };
  if (size !== bytes.length) {
    return { offset: bytes.length, what: `the file has ${bytes.length} of ${size} bytes` };
  }
  const clusterId = new TextDecoder().decode(payload.subarray(HEAD_FIELDS));
  const nonce = new DataView(bytes.buffer, bytes.byteOffset).getUint32(12, true);
  return { clusterId, id, sequence, lastIndex, lastTerm, nonce, size: frame.size };
}

/** Returns the version of an old header, or null. Up to version 2, the checksum was CRC-32C. */
function earlierVersion(bytes: Uint8Array): number | null {
  if (bytes.length < FRAME_HEADER + HEAD_FIELDS || bytes[8] !== FrameType.Segment) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = FRAME_HEADER + view.getUint32(4, true);
  if (end > bytes.length || crc32c(bytes.subarray(4, end)) !== view.getUint32(0, true)) return null;
  return view.getUint32(FRAME_HEADER, true);
}

function otherLayout(version: number): string {
  const what = `layout version ${version}; this program reads ${WAL_VERSION}`;
  return version > WAL_VERSION
    ? `${what}: written by a newer release`
    : `${what}: ${OLDER_RELEASE}`;
}

/** @throws RaftError `wrong-cluster` */
export function checkIdentity(head: WalIdentity, expected: WalIdentity, path: string): void {
  if (head.clusterId === expected.clusterId && head.id === expected.id) return;
  throw new RaftError(
    "wrong-cluster",
    `${path} belongs to member ${head.id} of cluster "${head.clusterId}", ` +
      `not to member ${expected.id} of cluster "${expected.clusterId}"`,
  );
}

/** Reads a whole segment, reusing `memory` if it is large enough. */
export async function readSegment(
  file: DiskFile,
  memory: Uint8Array = new Uint8Array(0),
): Promise<Uint8Array> {
  const size = await file.size();
  const bytes = size <= memory.length ? memory.subarray(0, size) : new Uint8Array(size);
  const got = await readAll(file, bytes, 0);
  return bytes.subarray(0, got);
}
