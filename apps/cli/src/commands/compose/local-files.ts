import { readdir, readFile, stat } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { LocalFiles, PathFacts } from "@flotilla/compose/convert";
import { packPath } from "@flotilla/image/build/context";

/** Archives are unpacked on every start, so bound their size before compression too. */
const UNPACKED_FACTOR = 16;

/** The file system of the machine that runs the command. */
export const localFiles: LocalFiles = { inspect, read: (path) => readFile(path), pack };

async function inspect(path: string): Promise<PathFacts | undefined> {
  const stats = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
  });
  if (stats === undefined) return undefined;
  const facts = { size: stats.size, executable: (stats.mode & 0o111) !== 0 };
  if (!stats.isDirectory()) return { ...facts, kind: stats.isFile() ? "file" : "other" };
  return { ...facts, kind: "directory", entries: await readdir(path).catch(() => undefined) };
}

async function pack(
  path: string,
  skip: readonly string[],
  bytesMax: number,
): Promise<Uint8Array | undefined> {
  const gzip = createGzip();
  const tooLarge = new Error("too large");
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    const tar = packPath(path, { name: "content", skip: [".git", ...skip], reproducible: true });
    await pipeline(tar, gzip, async (compressed: AsyncIterable<Buffer>) => {
      for await (const chunk of compressed) {
        bytes += chunk.length;
        if (bytes > bytesMax || gzip.bytesWritten > bytesMax * UNPACKED_FACTOR) throw tooLarge;
        chunks.push(chunk);
      }
    });
  } catch (error) {
    if (error === tooLarge || bytes > bytesMax) return undefined;
    throw error;
  }
  // The header names the operating system, which must not change the archive.
  return Buffer.concat(chunks).fill(3, 9, 10);
}
