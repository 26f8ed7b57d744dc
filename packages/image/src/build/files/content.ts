import { createHash } from "node:crypto";
import { closeSync, constants, openSync, readSync } from "node:fs";
import { ImageError } from "../../errors.js";
import { type ByteString, fsPath, quote } from "../../system/bytes.js";
import { encodeEnd, encodeHeader, encodePadding } from "../../tar/writer.js";
import type { Pacer } from "./pacer.js";
import type { Entry } from "./tree.js";

const CHUNK_BYTES = 1024 * 1024;
/** The characters of a fingerprint that are hashed in one call. */
const BATCH_LENGTH = 16 * 1024;

function changed({ hostPath }: Entry): ImageError {
  return new ImageError("invalid-context", `${quote(hostPath!)} changed while it was being read`, {
    hint: "build again, or exclude the file in .dockerignore",
  });
}

/** Reads entries in turn. It keeps the last file open, because the entries of a spool share one. */
class ContentReader implements Disposable {
  #open: { readonly path: ByteString; readonly fd: number } | undefined;

  *read(entry: Entry): Generator<Buffer> {
    for (let done = 0; done < entry.size; ) {
      const fd = this.#descriptorOf(entry.hostPath!);
      const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, entry.size - done));
      const length = readSync(fd, chunk, 0, chunk.length, (entry.offset ?? 0) + done);
      if (length === 0) throw changed(entry);
      done += length;
      yield chunk.subarray(0, length);
    }
  }

  [Symbol.dispose](): void {
    const fd = this.#open?.fd;
    this.#open = undefined;
    if (fd !== undefined) closeSync(fd);
  }

  #descriptorOf(path: ByteString): number {
    if (this.#open?.path === path) return this.#open.fd;
    this[Symbol.dispose]();
    const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = constants;
    this.#open = { path, fd: openSync(fsPath(path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK) };
    return this.#open.fd;
  }
}

/** Reads the content of an entry. Each chunk is a new buffer. */
export function* readContent(entry: Entry): Generator<Buffer> {
  const reader = new ContentReader();
  try {
    yield* reader.read(entry);
  } finally {
    reader[Symbol.dispose]();
  }
}

/** Reads a small file whole. `name` is for the error if it is larger than `bytesMax`. */
export function readSmall(entry: Entry, name: string, bytesMax: number): Buffer {
  if (entry.size <= bytesMax) return Buffer.concat([...readContent(entry)]);
  throw new ImageError("too-large", `${name} is larger than ${bytesMax} bytes`);
}

/** Hashes the content of an entry, in hexadecimal. */
export async function hashContent(entry: Entry, algorithm: string, pacer: Pacer): Promise<string> {
  if (algorithm === "sha256" && entry.sha256 !== undefined) return entry.sha256;
  const hash = createHash(algorithm);
  for (const chunk of readContent(entry)) {
    hash.update(chunk);
    await pacer.pause();
  }
  return hash.digest("hex");
}

/** Entries with their paths, parents first. */
export type Listing = readonly (readonly [ByteString, Entry])[];

/** Turns each later entry of an inode into a hard link to the first. */
export function withHardLinks(listing: Listing): Listing {
  const firstPaths = new Map<string, ByteString>();
  return listing.map(([path, entry]) => {
    if (entry.inode === undefined) return [path, entry];
    const first = firstPaths.get(entry.inode);
    if (first === undefined) firstPaths.set(entry.inode, path);
    if (first === undefined) return [path, entry];
    return [path, { ...entry, type: "hardlink", size: 0, linkTarget: first.slice(1) }];
  });
}

/**
 * Computes a cache key from everything but modification times. The returned listing records the
 * hash of each file, so that {@link encodeTar} detects a file that changes afterwards.
 */
export async function fingerprint(
  listing: Listing,
  pacer: Pacer,
): Promise<{ key: string; listing: Listing }> {
  const key = createHash("sha256");
  const hashed: Listing[number][] = [];
  let text = "";
  for (const item of listing) {
    const [path, entry] = item;
    const { type, mode, uid, gid, linkTarget = "", major = 0, minor = 0, xattrs = [] } = entry;
    const sha256 =
      type === "file" ? (entry.sha256 ?? (await hashContent(entry, "sha256", pacer))) : undefined;
    const attributes = [...xattrs].sort();
    const fields = [path, type, mode, uid, gid, linkTarget, major, minor, attributes, sha256];
    text += JSON.stringify(fields);
    hashed.push(sha256 === entry.sha256 ? item : [path, { ...entry, sha256 }]);
    if (text.length < BATCH_LENGTH) continue;
    key.update(text);
    text = "";
    await pacer.pause();
  }
  return { key: key.update(text).digest("hex"), listing: hashed };
}

/** Encodes entries as a tar archive. Modification times are limited to `mtimeMax`. */
export async function* encodeTar(
  listing: Iterable<Listing[number]>,
  pacer: Pacer,
  mtimeMax: number = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  using reader = new ContentReader();
  for (const [path, entry] of listing) {
    // A spread that adds a property gives each object its own hidden class, which is slow.
    const own = { path: path.slice(1), mtime: Math.min(entry.mtime, mtimeMax) };
    yield encodeHeader(Object.assign({}, entry, own));
    const hash = entry.sha256 === undefined ? undefined : createHash("sha256");
    for (const chunk of reader.read(entry)) {
      hash?.update(chunk);
      yield chunk;
      await pacer.pause();
    }
    if (hash !== undefined && hash.digest("hex") !== entry.sha256) throw changed(entry);
    if (entry.size % 512 !== 0) yield encodePadding(entry.size);
    await pacer.pause();
  }
  yield encodeEnd();
}
