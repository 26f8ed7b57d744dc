import { createReadStream } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import { ImageError } from "../errors.js";
import { digestOf, splitDigest } from "../oci/digest.js";
import type { Descriptor, Digest } from "../oci/types.js";
import { ignoreMissing } from "../system/failures.js";
import { CHUNK_BYTES, publish, temporaryPath } from "../system/files.js";
import type { Layout } from "./layout.js";

/** The error for content that differs from its descriptor. */
export function mismatch(problem: string): ImageError {
  return new ImageError("digest-mismatch", problem, {
    hint: "the source has damaged content; push or save the image again",
  });
}

/** Throws `digest-mismatch` unless a small document has the expected digest. */
export function verifyDocument(bytes: Uint8Array, expected: Digest, name: string): void {
  const actual = digestOf(bytes, splitDigest(expected).algorithm);
  if (actual !== expected) throw mismatch(`${name} ${expected} has the digest ${actual}`);
}

/** Blobs by digest. A blob appears only after it is verified and synced. */
export class ContentStore {
  readonly #layout: Layout;

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  /** Returns where a blob is or would be. */
  path(digest: Digest): string {
    const { algorithm, hex } = splitDigest(digest);
    return join(this.#layout.blobs, algorithm, hex);
  }

  /** Returns where a blob's partial download is or would be. */
  partialPath(digest: Digest): string {
    const { algorithm, hex } = splitDigest(digest);
    return join(this.#layout.ingest, `${algorithm}-${hex}`);
  }

  /** Returns a blob's size, or undefined if it is missing. */
  async sizeOf(digest: Digest): Promise<number | undefined> {
    return (await stat(this.path(digest)).catch(ignoreMissing))?.size;
  }

  /** Returns true if the blob is present. Throws if the descriptor states another size. */
  async has({ digest, size }: Pick<Descriptor, "digest" | "size">): Promise<boolean> {
    const actual = await this.sizeOf(digest);
    if (actual === undefined || actual === size) return actual !== undefined;
    throw mismatch(`blob ${digest} has ${actual} bytes, but the manifest says ${size}`);
  }

  /** Reads a manifest or configuration. Returns undefined if it is missing, too large or damaged. */
  async readDocument(digest: Digest, maxBytes: number): Promise<Buffer | undefined> {
    if (((await this.sizeOf(digest)) ?? Infinity) > maxBytes) return undefined;
    const bytes = await readFile(this.path(digest)).catch(ignoreMissing);
    return bytes && digestOf(bytes, splitDigest(digest).algorithm) === digest ? bytes : undefined;
  }

  /** Stores a verified manifest or configuration, unless a sound copy is present. */
  async writeDocument(digest: Digest, bytes: Uint8Array): Promise<void> {
    if (await this.readDocument(digest, bytes.length)) return;
    const temporary = temporaryPath(this.#layout.temporary);
    await replaceFile(this.path(digest), bytes, { temporary });
  }

  /** Moves a verified and synced file into the store. */
  adopt(path: string, digest: Digest): Promise<void> {
    return publish(path, this.path(digest));
  }

  /** Streams a blob. The file is opened when the first chunk is requested. */
  async *read(digest: Digest, offset = 0, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    const options = { start: offset, highWaterMark: CHUNK_BYTES };
    for await (const chunk of createReadStream(this.path(digest), options)) {
      signal?.throwIfAborted();
      yield chunk;
    }
  }
}
