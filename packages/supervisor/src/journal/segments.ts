import { type FileHandle, open, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { JournalEntry } from "../types.js";
import { decodeEntries } from "./entry.js";

/** A file of a unit's journal, named by the cursor of its first entry. */
export interface Segment {
  readonly path: string;
  readonly firstCursor: number;
}

const SUFFIX = ".journal";
const NEWLINE = 0x0a;
const BLOCK_BYTES = 64 * 1024;

/** The path of the segment that begins with `cursor`. */
export function segmentPath(directory: string, cursor: number): string {
  return join(directory, `${String(cursor).padStart(16, "0")}${SUFFIX}`);
}

/** The segments of a directory, oldest first; none when it does not exist. */
export async function listSegments(directory: string): Promise<Segment[]> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return [];
    throw error;
  });
  return names
    .filter((name) => /^\d{16}\.journal$/.test(name))
    .sort()
    .map((name) => ({
      path: join(directory, name),
      firstCursor: Number(name.slice(0, -SUFFIX.length)),
    }));
}

/**
 * Yields the complete lines from byte `from` in blocks, each without its last line feed and with its
 * end offset. Skips a last line that has no line feed, because it is torn or still being written.
 */
export async function* readBlocks(
  path: string,
  from: number,
): AsyncGenerator<{ text: string; end: number }> {
  const file = await openOrGone(path);
  if (!file) return;
  try {
    let buffer = Buffer.allocUnsafe(BLOCK_BYTES);
    for (let end = from; ;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, end);
      const last = buffer.subarray(0, bytesRead).lastIndexOf(NEWLINE);
      if (last >= 0) {
        end += last + 1;
        yield { text: buffer.toString("utf8", 0, last), end };
      } else if (bytesRead < buffer.length) return;
      else buffer = Buffer.allocUnsafe(2 * buffer.length);
    }
  } finally {
    await file.close();
  }
}

/** The complete lines of a file from its end to its beginning, each with the offset of its start. */
export async function* readBackward(
  path: string,
): AsyncGenerator<{ line: string; start: number; end: number }> {
  const file = await openOrGone(path);
  if (!file) return;
  try {
    let start = (await file.stat()).size;
    let tail: Buffer = Buffer.alloc(0);
    let torn = true;
    for (;;) {
      const last = torn ? tail.lastIndexOf(NEWLINE) : tail.length - 1;
      const previous = last > 0 ? tail.lastIndexOf(NEWLINE, last - 1) : -1;
      if (last >= 0 && (previous >= 0 || start === 0)) {
        torn = false;
        const line = tail.toString("utf8", previous + 1, last);
        yield { line, start: start + previous + 1, end: start + last + 1 };
        tail = tail.subarray(0, previous + 1);
        if (tail.length > 0) continue;
      }
      if (start === 0) return;
      const size = Math.min(BLOCK_BYTES, start);
      const block = Buffer.allocUnsafe(size);
      const { bytesRead } = await file.read(block, 0, size, start - size);
      if (bytesRead < size) return;
      start -= size;
      tail = Buffer.concat([block, tail]);
    }
  } finally {
    await file.close();
  }
}

/** Returns the oldest entry of a segment, unless its beginning is damaged. */
export async function firstEntry(unit: string, path: string): Promise<JournalEntry | undefined> {
  for await (const { text } of readBlocks(path, 0)) return decodeEntries(unit, text)[0];
  return undefined;
}

/** Returns the size of a file through its last line feed, which excludes a torn write. */
export async function wholeSize(path: string): Promise<number> {
  for await (const { end } of readBackward(path)) return end;
  return 0;
}

/** Returns undefined if the file is gone: rotation can remove it during a read. */
async function openOrGone(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, "r");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
