import { createHash } from "node:crypto";
import { closeSync, openSync, statfsSync, writeFileSync } from "node:fs";
import { ImageError } from "../../errors.js";
import { toBytes } from "../../system/bytes.js";
import { noSpace } from "../../system/failures.js";
import type { Pacer } from "./pacer.js";
import type { Entry } from "./tree.js";

const BYTES_MAX = 32 * 1024 ** 3;
const CHECK_BYTES = 16 * 1024 * 1024;
/** Left free for the other users of the disk, such as the cluster's log. */
const RESERVE_BYTES = 64 * 1024 * 1024;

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
  #size = 0;
  #checkedSize = 0;

  constructor(path: string, pacer: Pacer) {
    this.#path = path;
    this.#pacer = pacer;
    this.#fd = openSync(path, "wx", 0o600);
  }

  /** Appends content. Calls must not overlap. */
  async add(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<Content> {
    const offset = this.#size;
    const hash = createHash("sha256");
    for await (const chunk of chunks) {
      this.#checkLimits(this.#size + chunk.length);
      writeFileSync(this.#fd, chunk);
      this.#size += chunk.length;
      hash.update(chunk);
      await this.#pacer.pause();
    }
    const size = this.#size - offset;
    return { hostPath: toBytes(this.#path), offset, size, sha256: hash.digest("hex") };
  }

  close(): void {
    closeSync(this.#fd);
  }

  #checkLimits(size: number): void {
    if (size > BYTES_MAX) {
      throw new ImageError("too-large", "the build's context, archives and downloads exceed 32 GiB");
    }
    if (size - this.#checkedSize < CHECK_BYTES) return;
    this.#checkedSize = size;
    const { bavail, bsize } = statfsSync(this.#path);
    if (bavail * bsize < RESERVE_BYTES) throw noSpace("less than 64 MiB is free");
  }
}
