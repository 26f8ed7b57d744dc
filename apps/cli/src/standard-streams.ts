import { createReadStream, fstatSync, read, statSync, writeFileSync } from "node:fs";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { isatty } from "node:tty";
import { freeChunk, writeChunk } from "@flotilla/internal/node";

/** Each read of a file passes through the thread pool, so few large ones are cheaper. */
const FILE_READ_BYTES = 1024 * 1024;

/**
 * Returns standard input as a stream that may be destroyed. For a block device, `process.stdin` would
 * be empty. For a file or /dev/null, destroying it would close descriptor 0.
 */
export function standardInput(): Readable {
  const stats = fstatSync(0);
  const isDevice = stats.isBlockDevice() || (stats.isCharacterDevice() && !isatty(0));
  if (!stats.isFile() && !isDevice) return process.stdin;
  // Descriptor 0 stays open. If another file got its number, libuv would abort on closing that.
  const fs = { read, close: (_: number, done: () => void) => done() };
  return createReadStream("", { fd: 0, fs, highWaterMark: FILE_READ_BYTES });
}

/** Tells whether a file's name means standard output, as `-` and /dev/stdout do. */
export function isStandardOutput(file: string): boolean {
  if (file === "-") return true;
  try {
    const named = statSync(file, { bigint: true });
    const output = fstatSync(1, { bigint: true });
    // On Windows, all pipes and consoles have the number 0.
    return named.ino !== 0n && named.ino === output.ino && named.dev === output.dev;
  } catch {
    return false;
  }
}

/**
 * Writes bulk data to standard output or error, waits for a slow reader, and frees the data. Node's
 * own streams would discard what goes to a block device, and ignore a write that a full disk cuts short.
 */
export async function writeStandard(name: "stdout" | "stderr", data: Uint8Array): Promise<void> {
  const stream = process[name];
  const { fd } = stream;
  if (stream instanceof Socket) await writeChunk(stream, data);
  else writeFileSync(fd, data);
  freeChunk(data);
}

/** Writes all chunks to standard output, as {@link writeStandard} does. */
export async function printChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const chunk of chunks) await writeStandard("stdout", chunk);
}
