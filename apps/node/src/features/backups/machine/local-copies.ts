import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { type Copy, erase, openCopy } from "../../data/index.js";
import { canCopyLive, diskUsage, freeBytes, RESERVE_BYTES } from "../../volumes/index.js";

/** The applications may need the disk meanwhile. */
const SHARE_OF_FREE = 1 / 2;

/** Temporary copies of items, which are uploaded once their writers have continued. */
export class LocalCopies implements AsyncDisposable {
  readonly #directory: string;
  readonly #signal: AbortSignal;
  /** By the item's key. */
  readonly #copies = new Map<string, { readonly path: string; readonly copy: Copy }>();
  #count = 0;

  /** Disposing of the copies deletes `directory`. */
  constructor(directory: string, signal: AbortSignal) {
    this.#directory = directory;
    this.#signal = signal;
  }

  /**
   * Copies the real path `source` while its writers run, without the relative paths in `excluded`. It
   * makes no copy if the disk has no room for one, or if that would have to include those paths.
   */
  async add(key: string, source: string, excluded: readonly string[]): Promise<void> {
    if (excluded.length > 0 && !(await canCopyLive(source))) return;
    await mkdir(this.#directory, { recursive: true });
    const room = ((await freeBytes(this.#directory)) - RESERVE_BYTES) * SHARE_OF_FREE;
    if ((await diskUsage(source, this.#signal)) > room) return;
    const path = join(this.#directory, `${this.#count++}`);
    const inner = excluded.map((one) => join(source, one));
    const copy = await openCopy(source, path, inner, this.#signal);
    this.#copies.set(key, { path, copy });
    await this.#catchUp(key);
  }

  /** Returns the path of an item's copy, if it has one. */
  pathOf(key: string): string | undefined {
    return this.#copies.get(key)?.path;
  }

  /** Copies the changes while the writers run. A copy that fails is given up, because the disk may be full. */
  async catchUp(): Promise<void> {
    await Promise.all([...this.#copies.keys()].map((key) => this.#catchUp(key)));
  }

  /** Copies the last changes. The writers must be paused. */
  async copyLast(): Promise<void> {
    await Promise.all([...this.#copies.values()].map(({ copy }) => copy.copyLast()));
  }

  /** Makes the copies readable. */
  async finish(): Promise<void> {
    await Promise.all([...this.#copies.values()].map(({ copy }) => copy.finish()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { copy } of this.#copies.values()) await copy[Symbol.asyncDispose]();
    if (this.#count > 0) await erase(this.#directory, new AbortController().signal);
  }

  async #catchUp(key: string): Promise<void> {
    const { path, copy } = this.#copies.get(key)!;
    try {
      await copy.catchUp();
    } catch {
      this.#signal.throwIfAborted();
      this.#copies.delete(key);
      await copy[Symbol.asyncDispose]();
      await erase(path, this.#signal);
    }
  }
}
