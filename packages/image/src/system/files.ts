import { randomBytes } from "node:crypto";
import { readSync, writeSync } from "node:fs";
import { rename } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncPath } from "@flotilla/internal/node";

/** The size of reads and writes of bulk data. */
export const CHUNK_BYTES: number = 512 * 1024;

/** Returns an unused path in a directory. */
export function temporaryPath(directory: string): string {
  return join(directory, randomBytes(8).toString("hex"));
}

/** Renames a file or directory that is already synced, and makes the new name durable. */
export async function publish(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}

/** Writes a whole chunk. A single write is short when the disk fills up. */
export function writeAllSync(fd: number, chunk: Uint8Array): void {
  for (let done = 0; done < chunk.length;) done += writeSync(fd, chunk, done);
}

/** Reads a file from its start, up to `limit` bytes. Each chunk is valid until the next is read. */
export function* readChunksSync(fd: number, limit: number = Infinity): Generator<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, limit));
  for (let position = 0; position < limit;) {
    const length = readSync(fd, buffer, 0, Math.min(buffer.length, limit - position), position);
    if (length === 0) return;
    position += length;
    yield buffer.subarray(0, length);
  }
}
