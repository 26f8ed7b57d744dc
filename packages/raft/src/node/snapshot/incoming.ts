import { RaftError } from "../../index.js";
import { type Disk, type DiskFile, writeAll } from "../disk/disk.js";
import type { SnapshotPoint } from "../wal/types.js";
import { PART, pointOfName, samePoint, snapshotName } from "./names.js";
import { PieceParser, readPieces } from "./pieces.js";
import { checkSnapshotHead, parseSnapshotHead } from "./snapshot-file.js";

/**
 * Bytes between syncs. This bounds both the data lost in a crash and the work of the final sync.
 */
const SYNC_BYTES = 8 * 1024 * 1024;

/**
 * The single snapshot file being received, verified piece by piece.
 *
 * Complete pieces survive a failed transfer or a process exit, so the next transfer can resume,
 * from any sender. If another sender's file differs, the file checksum fails and the transfer
 * starts over. A snapshot with a different index or term replaces the partial file.
 */
export class IncomingSnapshot {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clusterId: string;
  /** The partial files on disk. There is at most one, except after a crash. */
  #places: SnapshotPoint[];
  /** The cached parser of the partial file, positioned after its last complete piece. */
  #known: { readonly at: SnapshotPoint; readonly parser: PieceParser } | null = null;
  #busy = false;
  readonly #stop = new AbortController();

  /** `names` is the directory listing. */
  constructor(disk: Disk, directory: string, clusterId: string, names: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clusterId = clusterId;
    this.#places = names.map((name) => pointOfName(name, PART)).filter((at) => at !== null);
  }

  /** Returns the number of verified bytes stored for `at`, or 0 while a transfer is running. */
  async length(at: SnapshotPoint): Promise<number> {
    if (this.#busy || !this.#has(at)) return 0;
    return await this.#exclusively(async () => (await this.#inspect(at)).length);
  }

  /**
   * Stores the file's bytes starting at `from`, which is 0 or the result of `length`. Resolves with
   * the path once the file is complete and durable. The caller must rename it, then call `renamed`.
   * @throws RaftError `snapshot-temporarily-unavailable` if another transfer is running or `from`
   * is wrong; any error from `bytes`, which keeps the partial file; `corrupt`, `wrong-cluster` or a
   * disk error, which discard it
   */
  async receive(
    at: SnapshotPoint,
    bytes: AsyncIterable<Uint8Array>,
    from: number,
  ): Promise<string> {
    return await this.#exclusively(async () => {
      const parser = from === 0 ? await this.#begin(at) : await this.#resume(at, from);
      const transfer: Transfer = { bytes, broken: null };
      try {
        const file = await this.#disk.open(this.#path(at), "existing");
        try {
          await fill(file, parser, transfer, this.#stop.signal);
        } finally {
          await file.close();
        }
      } catch (error) {
        // Discard the file even if the disk is only full: the log needs the space more.
        await this.#removeAllExcept(null).catch(() => {});
        throw error;
      }
      if (transfer.broken) throw transfer.broken.error;
      return this.#path(at);
    });
  }

  /** Aborts the current transfer and rejects further ones. */
  stop(): void {
    this.#stop.abort(new RaftError("stopped", "the group was closed"));
  }

  /** Records that the file returned by `receive` has been renamed. */
  renamed(): void {
    this.#known = null;
    this.#places = [];
  }

  /** Discards the partial file if a complete snapshot at `index` makes it obsolete. */
  async supersede(index: number): Promise<void> {
    if (this.#busy || !this.#places.some((at) => at.index <= index)) return;
    await this.#exclusively(async () => await this.#removeAllExcept(null));
  }

  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    this.#stop.signal.throwIfAborted();
    if (this.#busy) {
      const message = "another snapshot is being received";
      throw new RaftError("snapshot-temporarily-unavailable", message);
    }
    this.#busy = true;
    try {
      return await work();
    } finally {
      this.#busy = false;
    }
  }

  async #begin(at: SnapshotPoint): Promise<PieceParser> {
    await this.#removeAllExcept(null);
    const file = await this.#disk.open(this.#path(at), "create");
    await file.close();
    this.#places = [at];
    await this.#disk.syncDirectory(this.#directory);
    const parser = this.#parser(at);
    this.#known = { at, parser };
    return parser;
  }

  async #resume(at: SnapshotPoint, from: number): Promise<PieceParser> {
    const parser = this.#has(at) ? await this.#inspect(at) : null;
    if (parser?.length !== from) {
      const message = `cannot resume at offset ${from}: ${parser?.length ?? 0} bytes of the snapshot at index ${at.index} have been received`;
      throw new RaftError("snapshot-temporarily-unavailable", message);
    }
    await this.#removeAllExcept(at);
    return parser;
  }

  /** Scans a partial file from an earlier run. Only data from the first damage on is lost. */
  async #inspect(at: SnapshotPoint): Promise<PieceParser> {
    if (this.#known && samePoint(this.#known.at, at)) return this.#known.parser;
    const path = this.#path(at);
    const parser = this.#parser(at);
    const file = await this.#disk.open(path, "existing");
    try {
      for await (const _piece of readPieces(file, path, parser)) {
        // The parser tracks the verified length.
      }
    } catch (error) {
      if (!RaftError.is(error)) throw error;
      parser.rewind();
    } finally {
      await file.close();
    }
    this.#known = { at, parser };
    return parser;
  }

  async #removeAllExcept(kept: SnapshotPoint | null): Promise<void> {
    const gone = this.#places.filter((at) => !kept || !samePoint(at, kept));
    if (gone.length === 0) return;
    if (!kept) this.#known = null;
    this.#places = kept ? [kept] : [];
    for (const at of gone) await this.#disk.remove(this.#path(at));
    await this.#disk.syncDirectory(this.#directory);
  }

  #has(at: SnapshotPoint): boolean {
    return this.#places.some((place) => samePoint(place, at));
  }

  #parser(at: SnapshotPoint): PieceParser {
    const path = this.#path(at);
    const expected = { ...at, clusterId: this.#clusterId };
    return new PieceParser(path, (head) => {
      checkSnapshotHead(parseSnapshotHead(head, path), path, expected);
    });
  }

  #path(at: SnapshotPoint): string {
    return `${this.#directory}/${snapshotName(at, PART)}`;
  }
}

/** An incoming byte stream. `broken` is set if it fails before the end of the file. */
interface Transfer {
  readonly bytes: AsyncIterable<Uint8Array>;
  broken: { readonly error: unknown } | null;
}

/** Verifies and writes the incoming bytes, then syncs them, even if the transfer failed. */
async function fill(
  file: DiskFile,
  parser: PieceParser,
  transfer: Transfer,
  signal: AbortSignal,
): Promise<void> {
  let length = parser.length;
  let synced = length;
  await file.truncate(length);
  for await (const chunk of untilBroken(transfer, signal)) {
    parser.add(chunk);
    await writeAll(file, chunk, length);
    length += chunk.length;
    if (length - synced < SYNC_BYTES) continue;
    await file.sync();
    synced = length;
  }
  if (transfer.broken) parser.rewind();
  else parser.finish();
  await file.sync();
}

/** Yields chunks until the stream ends or fails. Aborts promptly, even if the sender is silent. */
async function* untilBroken(
  transfer: Transfer,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const iterator = transfer.bytes[Symbol.asyncIterator]();
  let onAbort = (): void => {};
  const stopped = new Promise<never>((_resolve, reject) => {
    onAbort = () => reject(signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
  });
  try {
    for (;;) {
      const next = await Promise.race([iterator.next(), stopped]);
      if (next.done) return;
      yield next.value;
    }
  } catch (error) {
    transfer.broken = { error };
  } finally {
    signal.removeEventListener("abort", onAbort);
    // Not awaited, because it resolves only when the sender next sends something.
    iterator.return?.().catch(() => {});
  }
}
