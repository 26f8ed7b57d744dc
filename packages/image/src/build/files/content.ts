import { createHash, hash } from "node:crypto";
import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { ImageError } from "../../errors.js";
import { type ByteString, fsPath, quote } from "../../system/bytes.js";
import { paddingOf } from "../../tar/header.js";
import { encodeEnd, encodeHeader } from "../../tar/writer.js";
import type { Pacer } from "./pacer.js";
import type { Entry } from "./tree.js";

const CHUNK_BYTES = 1024 * 1024;
/** The size of the chunks of a tar archive. Small files share one, because each costs a write. */
const TAR_CHUNK_BYTES = 256 * 1024;
/** The characters of a fingerprint that are hashed in one call. */
const BATCH_LENGTH = 16 * 1024;

function changed({ hostPath }: Entry): ImageError {
  return new ImageError("invalid-context", `${quote(hostPath!)} changed while it was being read`, {
    hint: "try again; a build can also exclude the file in .dockerignore",
  });
}

/** Reads entries in turn. It keeps the last file open, because the entries of a spool share one. */
class ContentReader implements Disposable {
  #open: { readonly path: ByteString; readonly fd: number } | undefined;

  /**
   * Opens a context's file that is yet to be hashed, and returns its entry with the size it has now.
   * It may have been saved since it was listed, and the old size would cut off the new content.
   */
  refresh(entry: Entry): Entry {
    if (entry.hostIdentity === undefined || entry.sha256 !== undefined || entry.size === 0) {
      return entry;
    }
    const stats = fstatSync(this.#descriptorOf(entry.hostPath!));
    if (!stats.isFile()) throw changed(entry);
    return stats.size === entry.size ? entry : { ...entry, size: stats.size };
  }

  *read(entry: Entry): Generator<Buffer> {
    for (let done = 0; done < entry.size;) {
      const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, entry.size - done));
      this.fill(chunk, entry, done);
      done += chunk.length;
      yield chunk;
    }
  }

  /** Fills a buffer with an entry's content, from byte `start` on. */
  fill(buffer: Buffer, entry: Entry, start: number): void {
    for (let done = 0; done < buffer.length;) {
      const fd = this.#descriptorOf(entry.hostPath!);
      const position = (entry.offset ?? 0) + start + done;
      const length = readSync(fd, buffer, done, buffer.length - done, position);
      if (length === 0) throw changed(entry);
      done += length;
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
  return hashChunks(readContent(entry), algorithm, pacer);
}

async function hashChunks(
  chunks: Iterable<Buffer>,
  algorithm: string,
  pacer: Pacer,
): Promise<string> {
  const digest = createHash(algorithm);
  for (const chunk of chunks) {
    digest.update(chunk);
    await pacer.pause();
  }
  return digest.digest("hex");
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
  using reader = new ContentReader();
  const key = createHash("sha256");
  const hashed: Listing[number][] = [];
  let text = "";
  for (const item of listing) {
    const [path, listed] = item;
    const entry = reader.refresh(listed);
    const { type, mode, uid, gid, linkTarget = "", major = 0, minor = 0, xattrs = [] } = entry;
    const sha256 =
      type === "file"
        ? (entry.sha256 ?? (await hashChunks(reader.read(entry), "sha256", pacer)))
        : undefined;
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

/**
 * Encodes entries as a tar archive. Modification times are limited to `mtimeMax`. It throws if a file
 * no longer has its recorded hash. Each chunk is a new buffer.
 */
export async function* encodeTar(
  listing: Iterable<Listing[number]>,
  pacer: Pacer,
  mtimeMax: number = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  using reader = new ContentReader();
  let chunk = Buffer.alloc(TAR_CHUNK_BYTES);
  let filled = 0;
  for (const [path, listed] of listing) {
    const entry = reader.refresh(listed);
    // A spread that adds a property gives each object its own hidden class, which is slow.
    const own = { path: path.slice(1), mtime: Math.min(entry.mtime, mtimeMax) };
    const header = encodeHeader(Object.assign({}, entry, own));
    const length = header.length + entry.size + paddingOf(entry.size);
    if (filled > 0 && filled + length > chunk.length) {
      yield chunk.subarray(0, filled);
      [chunk, filled] = [Buffer.alloc(TAR_CHUNK_BYTES), 0];
      await pacer.pause();
    }
    if (length > chunk.length) {
      yield header;
      yield* readLarge(reader, entry, pacer);
      // The padding is the first of the next chunk's zeros.
      filled = paddingOf(entry.size);
      continue;
    }
    const start = filled + header.copy(chunk, filled);
    const content = chunk.subarray(start, start + entry.size);
    reader.fill(content, entry, 0);
    if (entry.sha256 !== undefined && hash("sha256", content) !== entry.sha256)
      throw changed(entry);
    filled += length;
  }
  yield Buffer.concat([chunk.subarray(0, filled), encodeEnd()]);
}

async function* readLarge(
  reader: ContentReader,
  entry: Entry,
  pacer: Pacer,
): AsyncGenerator<Buffer> {
  const digest = entry.sha256 === undefined ? undefined : createHash("sha256");
  for (const chunk of reader.read(entry)) {
    digest?.update(chunk);
    yield chunk;
    await pacer.pause();
  }
  if (digest !== undefined && digest.digest("hex") !== entry.sha256) throw changed(entry);
}
