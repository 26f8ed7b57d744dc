import { constants } from "node:fs";
import { type FileHandle, open, readdir } from "node:fs/promises";
import { join } from "node:path";

/** A position in the log: the inode of a file, which survives its rotation, and an offset. */
export type Position = readonly [inode: number, offset: number];

/** The name of the current file. Caddy renames it to `access-TIME.log`. */
export const ACCESS_LOG = "access.log";

/** Each chunk takes the daemon's thread for about a millisecond. Longer lines are skipped. */
const CHUNK_BYTES = 64 * 1024;

/**
 * Passes the whole lines after `from` to `take`, oldest first, and returns the position after them.
 * Without `from` it starts at the oldest file, and also if that file is gone, after calling `onGap`.
 * Without `take` it skips all.
 */
export async function readLog(
  directory: string,
  from: Position | undefined,
  take?: (lines: string[]) => void,
  onGap?: () => void,
): Promise<Position> {
  const names = (await readdir(directory).catch(() => [])).filter((name) =>
    /^access.*\.log$/.test(name),
  );
  // Caddy's user owns the directory, so a name may be a link or a pipe.
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const opened = await Promise.all(
    names.sort().map((name) => open(join(directory, name), flags).catch(() => [])),
  );
  try {
    const files = await Promise.all(
      opened.flat().map(async (file) => ({ file, stats: await file.stat() })),
    );
    const first = files.findIndex(({ stats }) => stats.ino === from?.[0] && stats.size >= from[1]);
    // Inode 0 is the position in a log that had no file yet.
    if (first === -1 && from?.[0]) onGap?.();
    let position: Position = first === -1 ? [0, 0] : (from ?? [0, 0]);
    for (const { file, stats } of files.slice(Math.max(first, 0))) {
      if (!stats.isFile()) continue;
      const start = stats.ino === position[0] ? position[1] : 0;
      position = [stats.ino, take ? await readLines(file, start, stats.size, take) : stats.size];
    }
    return position;
  } finally {
    await Promise.all(opened.flat().map((file) => file.close()));
  }
}

async function readLines(
  file: FileHandle,
  start: number,
  size: number,
  take: (lines: string[]) => void,
): Promise<number> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  let offset = start;
  while (offset < size) {
    const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES, offset);
    const end = buffer.subarray(0, bytesRead).lastIndexOf("\n");
    if (end === -1 && bytesRead < CHUNK_BYTES) break;
    if (end !== -1) take(buffer.toString("utf8", 0, end).split("\n"));
    offset += end === -1 ? bytesRead : end + 1;
  }
  return offset;
}
