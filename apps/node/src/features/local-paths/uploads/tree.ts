/** Describes the files of an upload, in its archive or on the disk. */
import { createHash } from "node:crypto";
import { constants, type Stats } from "node:fs";
import { lstat, open, readdir, readlink } from "node:fs/promises";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { TarReader } from "@flotilla/image/internal/build-context";

/** The entry that a container mounts. Every name in a tree begins with it. */
export const CONTENT = "content";

/** The entries of a directory that are inspected together. Each wake of the thread costs more than a call. */
const STAT_BATCH = 128;
/** The size of the pieces in which an archive is decompressed. */
const GUNZIP_BYTES = 128 * 1024;

/** A file, directory or symbolic link. */
export interface Entry {
  readonly type: string;
  /** The SHA-256 of a file, or the target of a link. */
  readonly value: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** Entries by name, each after its directory. A name has one character for each of its bytes. */
export type Tree = ReadonlyMap<string, Entry>;

/** Tells whether two entries have the same content, or are both absent. */
export function isSame(first: Entry | undefined, second: Entry | undefined): boolean {
  return first?.type === second?.type && first?.value === second?.value;
}

/** Returns the path of a name in a directory. It need not be UTF-8. */
export function pathIn(directory: string, name: string): Buffer {
  return Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(name, "latin1")]);
}

/** Lists a gzipped tar archive. */
export async function treeOfArchive(archive: Uint8Array): Promise<Tree> {
  const reader = new TarReader(
    Readable.from([archive]).pipe(createGunzip({ chunkSize: GUNZIP_BYTES })),
  );
  const tree = new Map<string, Entry>();
  for (let header = await reader.next(); header; header = await reader.next()) {
    const { type, mode, uid, gid, linkTarget = "" } = header;
    const hash = createHash("sha256");
    for (let piece = await reader.read(); piece; piece = await reader.read()) hash.update(piece);
    const value = type === "file" ? hash.digest("hex") : linkTarget;
    tree.set(header.path.replace(/\/$/, ""), { type, value, mode, uid, gid });
  }
  return tree;
}

/** Yields the entries at and below {@link CONTENT}, each after its directory. It follows no link. */
export function walk(directory: string): AsyncGenerator<[name: string, stats: Stats]> {
  return walkAll(directory, [CONTENT]);
}

async function* walkAll(
  directory: string,
  names: readonly string[],
): AsyncGenerator<[name: string, stats: Stats]> {
  for (let start = 0; start < names.length; start += STAT_BATCH) {
    const batch = names.slice(start, start + STAT_BATCH);
    const all = await Promise.all(
      batch.map((name) => lstat(pathIn(directory, name)).catch(ifAbsent)),
    );
    for (const [index, name] of batch.entries()) {
      const stats = all[index];
      if (stats === undefined) continue;
      yield [name, stats];
      if (!stats.isDirectory()) continue;

      const children = (await readdir(pathIn(directory, name), "latin1").catch(ifAbsent)) ?? [];
      yield* walkAll(
        directory,
        children.sort().map((child) => `${name}/${child}`),
      );
    }
  }
}

/** Reads an entry. Returns undefined if it is absent, or if a link or a file has replaced a directory above it. */
export async function readEntry(directory: string, name: string): Promise<Entry | undefined> {
  for (const parent of parentsOf(name)) {
    const stats = await lstat(pathIn(directory, parent)).catch(ifAbsent);
    if (!stats?.isDirectory()) return undefined;
  }
  const path = pathIn(directory, name);
  const stats = await lstat(path).catch(ifAbsent);
  if (stats === undefined) return undefined;

  const attributes = { mode: stats.mode & 0o7777, uid: stats.uid, gid: stats.gid };
  if (stats.isSymbolicLink()) {
    return { ...attributes, type: "symlink", value: await readlink(path, "latin1") };
  }
  if (!stats.isFile()) {
    return { ...attributes, type: stats.isDirectory() ? "directory" : "special", value: "" };
  }
  // A running container may put a link or a pipe there meanwhile.
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  await using file = await open(path, flags);
  const hash = createHash("sha256");
  for await (const piece of file.createReadStream({ autoClose: false })) hash.update(piece);
  return { ...attributes, type: "file", value: hash.digest("hex") };
}

/** Returns the directories above a name, outermost first. */
export function parentsOf(name: string): string[] {
  return [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index));
}

/** Turns the error for a missing file into undefined. */
export function ifAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
  return undefined;
}
