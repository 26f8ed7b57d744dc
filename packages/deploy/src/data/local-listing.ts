/** Lists the files of a local path, so that a later command can tell which of them were edited. */
import { createHash, hash } from "node:crypto";
import { createReadStream, lstatSync, readdirSync, readFileSync, statSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { join, posix } from "node:path";
import { Pacer } from "@flotilla/image/internal/build-context";

/** A directory with more files is listed as one entry, by their names and sizes. */
export const FILES_MAX = 5_000;
/** The smallest files are read, up to this total. The others are known by their size. */
const READ_BYTES_MAX = 64 * 1024 * 1024;
/** A file up to this size is read in one synchronous call, which costs a tenth of a stream. */
const SMALL_BYTES = 256 * 1024;

/** The name of the only entry of a directory that has too many files. */
export const ALL_FILES = "*";

/** The state of a file: `SIZE:HASH`, `SIZE:` if it was not read, or `link:HASH`. */
export type Signature = string;

/** A file or symbolic link. */
export interface ListedFile {
  readonly signature: Signature;
  readonly mtimeMs: number;
}

/** Files by their path in a volume. */
export type Listing = ReadonlyMap<string, ListedFile>;

interface Found {
  readonly name: string;
  readonly path: string;
  readonly size: number;
  readonly mtimeMs: number;
  readonly isLink: boolean;
}

/** Returns the signature of a file. */
export function signatureOf(size: number | "link", sha256: string = ""): Signature {
  return `${size}:${sha256.slice(0, 16)}`;
}

/** Returns the signature of a symbolic link. */
export function signatureOfLink(target: string | Uint8Array): Signature {
  return signatureOf("link", createHash("sha256").update(target).digest("hex"));
}

/** Tells whether two signatures can be of the same content, or both files are absent. */
export function mayBeSame(first: Signature | undefined, second: Signature | undefined): boolean {
  if (first === undefined || second === undefined) return first === second;
  return first.startsWith(second) || second.startsWith(first);
}

/** Returns a file's SHA-256. Rejects if it cannot be read. */
export async function sha256Of(path: string): Promise<string> {
  const stats = statSync(path);
  if (stats.isFile() && stats.size <= SMALL_BYTES) return hash("sha256", readFileSync(path));

  const digest = createHash("sha256");
  for await (const piece of createReadStream(path)) digest.update(piece);
  return digest.digest("hex");
}

/**
 * Lists the files at and below a path, whose own name in the volume is `name`. It leaves out `.git`, the
 * absolute paths in `skip`, and directories that cannot be read.
 */
export async function listLocalFiles(
  source: string,
  name: string,
  skip: readonly string[],
): Promise<Listing> {
  const skipped = new Set(skip.map((path) => join(path)));
  const found: Found[] = [];
  const pacer = new Pacer(undefined);
  for (const file of findFiles(source, name, skipped, true)) {
    found.push(file);
    await pacer.pause();
  }
  if (found.length > FILES_MAX) {
    const digest = createHash("sha256");
    for (const file of found) digest.update(`${file.name}\0${file.size}\0`);
    const signature = signatureOf(found.length, digest.digest("hex"));
    return new Map([[posix.join(name, ALL_FILES), { signature, mtimeMs: 0 }]]);
  }

  const listing = new Map<string, ListedFile>();
  let bytes = 0;
  for (const { name, path, size, mtimeMs, isLink } of found.sort((a, b) => a.size - b.size)) {
    bytes += size;
    const isRead = !isLink && bytes <= READ_BYTES_MAX;
    const sha256 = isRead ? await sha256Of(path).catch(() => undefined) : undefined;
    const signature = isLink ? signatureOfLink(await readlink(path)) : signatureOf(size, sha256);
    listing.set(name, { signature, mtimeMs });
    await pacer.pause();
  }
  return listing;
}

function* findFiles(
  path: string,
  name: string,
  skip: ReadonlySet<string>,
  isRoot: boolean,
): Generator<Found> {
  const stats = ifReadable(() => (isRoot ? statSync(path) : lstatSync(path)));
  if (stats === undefined) return;

  const { size, mtimeMs } = stats;
  const isLink = stats.isSymbolicLink();
  if (isLink || stats.isFile()) yield { name, path, size, mtimeMs, isLink };
  if (!stats.isDirectory()) return;

  const children = ifReadable(() => readdirSync(path)) ?? [];
  for (const child of children.sort()) {
    const inner = join(path, child);
    const isLeftOut = child === ".git" || child === ".DS_Store" || skip.has(inner);
    if (!isLeftOut) yield* findFiles(inner, posix.join(name, child), skip, false);
  }
}

function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
