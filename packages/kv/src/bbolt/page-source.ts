import { Buffer } from "node:buffer";
import type { FileHandle } from "node:fs/promises";
import { open } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import { KvError } from "@flotilla/kv-client";

/** Size of each read. Pages are mostly read in sequence. */
const BLOCK_BYTES = 262_144;
/** Blocks kept: 4 MiB in all. */
const BLOCKS_MAX = 16;

/** Random access to a file through a small block cache. */
export class PageSource implements AsyncDisposable {
  readonly path: string;
  readonly size: number;
  readonly #file: FileHandle;
  /** Least recently used first. */
  readonly #blocks = new Map<number, Buffer>();

  private constructor(path: string, file: FileHandle, size: number) {
    this.path = path;
    this.#file = file;
    this.size = size;
  }

  /** Throws KvError `unavailable` for a file that cannot be read. */
  static async open(path: string): Promise<PageSource> {
    try {
      const file = await open(path, "r");
      const { size } = await file.stat();
      return new PageSource(path, file, size);
    } catch (error) {
      const why = messageOf(error);
      throw new KvError("unavailable", `cannot read ${path}: ${why}`, { cause: error });
    }
  }

  /** Reads `length` bytes, or fewer at the end of the file. The result must not be modified. */
  async read(offset: number, length: number): Promise<Buffer> {
    const block = Math.floor(offset / BLOCK_BYTES);
    const start = offset - block * BLOCK_BYTES;
    if (start + length > BLOCK_BYTES) return await this.#readFile(offset, length);
    const bytes =
      this.#blocks.get(block) ?? (await this.#readFile(block * BLOCK_BYTES, BLOCK_BYTES));
    this.#keep(block, bytes);
    return bytes.subarray(start, start + length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file.close();
  }

  #keep(block: number, bytes: Buffer): void {
    this.#blocks.delete(block);
    this.#blocks.set(block, bytes);
    if (this.#blocks.size <= BLOCKS_MAX) return;
    const [oldest] = this.#blocks.keys();
    if (oldest !== undefined) this.#blocks.delete(oldest);
  }

  async #readFile(offset: number, length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, this.size - offset)));
    let got = 0;
    while (got < bytes.length) {
      const { bytesRead } = await this.#file.read(bytes, got, bytes.length - got, offset + got);
      if (bytesRead === 0) return bytes.subarray(0, got);
      got += bytesRead;
    }
    return bytes;
  }
}
