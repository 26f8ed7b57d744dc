import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname, join, sep } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { type PackPathOptions, packPath } from "@flotilla/image/build/context";
import type { BindContent, LocalFiles, PathFacts } from "./types.js";

const IS_WINDOWS = sep === "\\";

/** Archives are unpacked on every start, so bound their size before compression too. */
const UNPACKED_FACTOR = 16;

/** On macOS and Windows, Docker lets every user of a container use a mounted path. */
export const OPEN_TO_ALL: boolean = process.platform !== "linux";

/** The file system of this machine, for the `files` option of `convertProject`. */
export const localFiles: LocalFiles = {
  inspect,
  resolve,
  read: (path) => readFile(path),
  pack: (path, skip, bytesMax) => pack(path, { skip, reproducible: true }, bytesMax),
  archive: (path, { times, ...content }, bytesMax) =>
    pack(path, { ...copyOptions(content), fixedTimes: !times }, bytesMax),
};

/** Returns the options that pack a local path as a container should see it. */
export function copyOptions({
  skip,
  create,
}: BindContent): BindContent & { readonly openToAll: boolean } {
  return { skip, create: ["", ...create], openToAll: OPEN_TO_ALL };
}

async function resolve(path: string): Promise<string> {
  const real = await realpath(path).catch(() => undefined);
  if (real !== undefined || dirname(path) === path) return real ?? path;
  return join(await resolve(dirname(path)), basename(path));
}

async function inspect(path: string): Promise<PathFacts | undefined> {
  const stats = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
  });
  if (stats === undefined) return undefined;
  const { size, uid, gid, mode } = stats;
  const attributes = !OPEN_TO_ALL && { attributes: { uid, gid, mode: mode & 0o777 } };
  const facts = { size, executable: IS_WINDOWS || (mode & 0o111) !== 0, ...attributes };
  if (!stats.isDirectory()) return { ...facts, kind: stats.isFile() ? "file" : "other" };
  return { ...facts, kind: "directory", entries: await readdir(path).catch(() => undefined) };
}

async function pack(
  path: string,
  { skip = [], ...options }: PackPathOptions,
  bytesMax: number,
): Promise<Uint8Array | undefined> {
  const gzip = createGzip();
  const tooLarge = new Error("too large");
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    const tar = packPath(path, { ...options, name: "content", skip: [".git", ...skip] });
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
