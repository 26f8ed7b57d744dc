import { createHash, hash } from "node:crypto";
import { closeSync, openSync } from "node:fs";
import { dirname } from "node:path";
import { ImageError } from "../../errors.js";
import { toBytes } from "../../system/bytes.js";
import { DiskGuard } from "../../worker/jobs/disk-guard.js";
import type { Pacer } from "./pacer.js";
import type { Entry } from "./tree.js";

const BYTES_MAX = 32 * 1024 ** 3;
const BUFFER_BYTES = 256 * 1024;
/** Left free for the other users of the disk, such as the cluster's log. */
const FREE_BYTES_MIN = 256 * 1024 * 1024;

/** The fields of an entry that locate its content. */
export type Content = Pick<Entry, "hostPath" | "offset" | "size" | "sha256">;

/**
 * One scratch file for all content that arrives as a stream: uploaded contexts, archives, downloads
 * and heredocs. Names from those streams never reach the host's file system.
 */
export class Spool {
  readonly #path: string;
  readonly #pacer: Pacer;
  readonly #fd: number;
  readonly #disk: DiskGuard;
  #size = 0;
  /** Small files are collected here, and written together. */
  #pending: Buffer | undefined;
  #pendingBytes = 0;

  constructor(path: string, pacer: Pacer) {
    this.#path = path;
    this.#pacer = pacer;
    this.#disk = new DiskGuard({ directory: dirname(path), minFreeBytes: FREE_BYTES_MIN });
    this.#fd = openSync(path, "wx", 0o600);
  }

  /** Appends content. Calls must not overlap. */
  async add(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<Content> {
    const content = await this.addBuffered(chunks);
    this.flush();
    return content;
  }

  /** Like `add`, but the content can be read only after {@link flush}. */
  async addBuffered(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<Content> {
    const offset = this.#size;
    const digest = createHash("sha256");
    for await (const chunk of chunks) {
      this.#append(chunk);
      digest.update(chunk);
      await this.#pacer.pause();
    }
    const size = this.#size - offset;
    return { hostPath: toBytes(this.#path), offset, size, sha256: digest.digest("hex") };
  }

  /** Like `addBuffered`, for content that is in one piece. It is several times faster for a small file. */
  addWhole(bytes: Uint8Array): Content {
    const offset = this.#size;
    this.#append(bytes);
    const sha256 = hash("sha256", bytes);
    return { hostPath: toBytes(this.#path), offset, size: bytes.length, sha256 };
  }

  flush(): void {
    const bytes = this.#pending?.subarray(0, this.#pendingBytes);
    this.#pendingBytes = 0;
    if (bytes?.length) this.#disk.write(this.#fd, bytes);
  }

  close(): void {
    closeSync(this.#fd);
  }

  #append(chunk: Uint8Array): void {
    if (this.#size + chunk.length > BYTES_MAX) {
      throw new ImageError("too-large", "the context, archives and downloads exceed 32 GiB");
    }
    this.#size += chunk.length;
    if (this.#pendingBytes + chunk.length > BUFFER_BYTES) this.flush();
    if (chunk.length > BUFFER_BYTES) {
      this.#disk.write(this.#fd, chunk);
      return;
    }
    this.#pending ??= Buffer.allocUnsafe(BUFFER_BYTES);
    this.#pending.set(chunk, this.#pendingBytes);
    this.#pendingBytes += chunk.length;
  }
}
