import { type Entry, type EntryType, RaftError } from "../../index.js";
import { type Disk, errorCode } from "../disk/disk.js";
import { damageError } from "./damage.js";
import type { EntryRange } from "./entry-places.js";
import { FrameType, readFrame } from "./frame.js";

/**
 * Reads entries from `index` on. It is synchronous because the core requests entries in the middle
 * of a step. One message's worth takes a millisecond or two.
 * @throws RaftError `corrupt` naming file and offset, `storage-failed`
 */
export function readEntries(disk: Disk, range: EntryRange, index: number): Entry[] {
  const { path, nonce, offsets, end } = range;
  const from = offsets[0]!;
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(end - from).buffer);
  const length = readNow(disk, path, bytes, from);
  return offsets.map((offset, at) => {
    const frame = readFrame(bytes.subarray(0, length), offset - from, nonce);
    if (frame?.type !== FrameType.Entry || frame.index !== index + at) {
      const what = `entry ${index + at} is damaged`;
      throw damageError({ file: path, offset, index: index + at - 1, kind: "corrupt", what });
    }
    const { term, detail, payload } = frame;
    return { index: index + at, term, type: detail as EntryType, data: payload };
  });
}

function readNow(disk: Disk, path: string, into: Uint8Array, position: number): number {
  try {
    return disk.readNow(path, into, position);
  } catch (cause) {
    const message = `${path}: offset ${position}: ${errorCode(cause) ?? cause}`;
    throw new RaftError("storage-failed", message, { cause });
  }
}
