import { addAbortListener } from "node:events";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { anySignal } from "@flotilla/internal";
import { type Copy, erase, mountsWithin, openCopy } from "../../data/index.js";
import { canCopyLive, diskUsage, freeBytes, RESERVE_BYTES } from "../../volumes/index.js";

/** The applications may need the disk meanwhile. */
const SHARE_OF_FREE = 1 / 2;

/** Temporary copies of items, which are uploaded once their writers have continued. */
export class LocalCopies implements AsyncDisposable {
  readonly #directory: string;
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;
  /** By the item's key. */
  readonly #copies = new Map<string, { readonly path: string; readonly copy: Copy }>();
  #count = 0;
  /** The space that is left for further copies. Some write nothing before the pause, so the disk cannot tell. */
  #roomBytes: number | undefined;

  /** Disposing of the copies deletes `directory`. */
  constructor(directory: string, signal: AbortSignal) {
    this.#directory = directory;
    this.#signal = anySignal([signal, this.#abort.signal]);
  }

  /**
   * Copies the real path `source` while its writers run, without the relative paths in `excluded`. It
   * makes no copy if the disk has no room for one, or if that would include those paths or another disk.
   */
  async add(key: string, source: string, excluded: readonly string[]): Promise<void> {
    if (excluded.length > 0 && !(await canCopyLive(source))) return;
    // The size below is that of one file system, but a copy would have all of them.
    if ((await mountsWithin(source)).some((mount) => mount !== source)) return;
    await mkdir(this.#directory, { recursive: true });
    this.#roomBytes ??= ((await freeBytes(this.#directory)) - RESERVE_BYTES) * SHARE_OF_FREE;
    const bytes = await diskUsage(source, this.#signal);
    if (bytes > this.#roomBytes) return;
    this.#roomBytes -= bytes;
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

  /** Copies the last changes. The writers must be paused. If `limit` aborts meanwhile, all copies end. */
  async copyLast(limit: AbortSignal): Promise<void> {
    limit.throwIfAborted();
    using _listener = addAbortListener(limit, () => this.#abort.abort(limit.reason));
    const steps = [...this.#copies.values()].map(({ copy }) => copy.copyLast());
    // The error of a program that was killed does not give the reason.
    await Promise.all(steps).finally(() => limit.throwIfAborted());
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
