import { constants } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { makeDirectories } from "@flotilla/internal/node";
import type { Clock } from "../clock.js";
import { decodeEntry, encodeEntries, type Origin, WARNING, withCursor } from "./entry.js";
import type { Retention } from "./retention.js";
import { firstEntry, listSegments, readBackward, segmentPath, wholeSize } from "./segments.js";

/** Encoded entries that wait for the disk; beyond this, new ones are dropped and counted. */
const PENDING_BYTES_MAX = 4 * 1024 * 1024;

/** From this many characters on, `room` makes the unit wait, well before anything is dropped. */
const BACKLOG_BYTES = 512 * 1024;

/** A write that takes longer stops holding the unit back: a disk that hangs must not stop it. */
export const STALL_MS = 10_000;

/** How long entries are batched before a write. A reader triggers the write at once. */
const GATHER_MS = 10;

/** Journal rotation limits. */
export interface JournalLimits extends Retention {
  /** A segment is closed when its first entry is this old, too. */
  readonly segmentMsMax: number;
}

/** The callbacks of a {@link JournalWriter}. */
export interface WriterEvents {
  /** Called for the first failure in a run of failed writes. */
  readonly onLoss?: (error: unknown) => void;
  readonly onWritten?: (bytes: number) => void;
}

/**
 * Appends a unit's entries to its newest segment. Entries that arrive during a write form the next
 * batch. A failed write (a full disk) loses only its batch: the file is truncated to its last whole
 * entry, and the number of lost entries is logged once a write succeeds.
 */
export class JournalWriter {
  /** The unit's own limits, in place of the machine's defaults. They apply from the next write on. */
  retention: Retention | undefined;
  readonly #unit: string;
  readonly #directory: string;
  readonly #limits: JournalLimits;
  readonly #clock: Clock;
  readonly #events: WriterEvents;
  #file: FileHandle | undefined;
  #size = 0;
  /** The start time of the open segment. */
  #since = Number.POSITIVE_INFINITY;
  #nextCursor = 1;
  #lastCursor: number | undefined;
  /** Encoded on arrival, so that the cost falls into the paced step that brings them. */
  #pending: string[] = [];
  #pendingBytes = 0;
  #dropped = 0;
  #isFailing = false;
  #room: { readonly promise: Promise<void>; readonly make: () => void } | undefined;
  #work: Promise<void> | undefined;
  /** Ends the batching delay early. */
  #endBatchDelay: () => void = () => {};
  #closed = false;
  #finished = false;
  #writes = 0;
  readonly #waiting = new Set<() => void>();

  constructor(
    unit: string,
    directory: string,
    limits: JournalLimits,
    clock: Clock,
    events: WriterEvents = {},
  ) {
    this.#events = events;
    this.#unit = unit;
    this.#directory = directory;
    this.#limits = limits;
    this.#clock = clock;
  }

  /** The number of finished writes. It increases when there may be new entries to read. */
  get writes(): number {
    return this.#writes;
  }

  /** The cursor of the newest entry that is known to be in the files, if any. */
  get lastCursor(): number | undefined {
    return this.#lastCursor;
  }

  /** Finds the end of the journal and truncates a torn write. Call once, before `append`. */
  async open(): Promise<void> {
    const newest = (await listSegments(this.#directory)).at(-1);
    if (!newest) return;
    this.#nextCursor = newest.firstCursor;
    const size = await wholeSize(newest.path);
    this.#file = await open(newest.path, constants.O_WRONLY);
    await this.#file.truncate(size);
    this.#size = size;
    this.#since = (await firstEntry(this.#unit, newest.path))?.timestamp ?? this.#since;
    for await (const { line } of readBackward(newest.path)) {
      const entry = decodeEntry(this.#unit, line);
      if (!entry) continue;
      this.#nextCursor = entry.cursor + 1;
      this.#lastCursor = entry.cursor;
      break;
    }
  }

  /** Queues an entry for each message. Never throws. */
  append(origin: Origin, messages: readonly string[]): void {
    if (this.#closed || messages.length === 0) return;
    if (this.#pendingBytes >= PENDING_BYTES_MAX) {
      this.#dropped += messages.length;
      return;
    }
    for (const entry of encodeEntries(origin, messages)) {
      this.#pending.push(entry);
      this.#pendingBytes += entry.length;
    }
    this.#work ??= this.#drain();
  }

  /**
   * Undefined while few entries wait for the disk. Otherwise it resolves when their write begins, or after
   * {@link STALL_MS}, and from then on at once until the disk works again.
   */
  room(): Promise<void> | undefined {
    if (this.#pendingBytes < BACKLOG_BYTES) return undefined;
    this.#endBatchDelay();
    if (this.#room === undefined) {
      let make = (): void => {};
      const promise = new Promise<void>((resolve) => {
        const cancel = this.#clock.setTimer(STALL_MS, resolve);
        make = () => {
          cancel();
          resolve();
        };
      });
      this.#room = { promise, make };
    }
    return this.#room.promise;
  }

  /** Resolves when all that was appended before the call is in the file, or lost. */
  async flush(): Promise<void> {
    // Wait only for the current write and the next. Under a flood, writes never stop.
    const enough = this.#writes + 2;
    while (this.#work && this.#writes < enough) {
      this.#endBatchDelay();
      await this.nextWrite(this.#writes, undefined);
    }
  }

  /** Resolves once `writes` is no longer `seen`, at `close`, or when `signal` aborts. */
  async nextWrite(seen: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#finished || signal?.aborted || this.#writes !== seen) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        signal?.removeEventListener("abort", done);
        this.#waiting.delete(done);
        resolve();
      };
      this.#waiting.add(done);
      signal?.addEventListener("abort", done);
    });
  }

  /** True when nothing will be written any more. */
  get finished(): boolean {
    return this.#finished;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.flush();
    await this.#file?.datasync().catch(() => {});
    await this.#file?.close().catch(() => {});
    this.#file = undefined;
    this.#finished = true;
    this.#notifyReaders();
  }

  async #drain(): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, GATHER_MS);
      this.#endBatchDelay = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    while (this.#pending.length > 0) {
      const batch = this.#pending;
      this.#pending = [];
      this.#pendingBytes = 0;
      this.#room?.make();
      this.#room = undefined;
      await this.#write(batch);
      this.#writes += 1;
      this.#notifyReaders();
    }
    this.#work = undefined;
  }

  async #write(batch: readonly string[]): Promise<void> {
    const lost = this.#dropped;
    const notes = lost > 0 ? this.#lossNote(lost) : [];
    const entries = notes.concat(batch);
    let written = 0;
    try {
      while (written < entries.length) written += await this.#fillSegment(entries, written);
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#events.onLoss?.(error);
      this.#isFailing = true;
      this.#dropped += Math.min(batch.length, entries.length - written);
      await this.#file?.truncate(this.#size).catch(() => {});
    }
    // More may have been lost while this was written.
    if (written > 0) this.#dropped -= lost;
  }

  /** Writes the entries from index `from` on until the open segment is full. Returns their number. */
  async #fillSegment(entries: readonly string[], from: number): Promise<number> {
    const file = await this.#segment();
    const room = (this.retention ?? this.#limits).segmentBytesMax - this.#size;
    const { text, count } = linesFitting(entries, from, this.#nextCursor, room);
    for (let done = 0; done < text.length;) {
      const { bytesWritten } = await file.write(text, done, undefined, this.#size + done);
      done += bytesWritten;
    }
    this.#size += text.length;
    this.#nextCursor += count;
    this.#lastCursor = this.#nextCursor - 1;
    this.#events.onWritten?.(text.length);
    return count;
  }

  #lossNote(lost: number): string[] {
    const origin = { source: "supervisor", identifier: "supervisor", pid: process.pid } as const;
    return encodeEntries({ ...origin, timestamp: this.#clock.now(), priority: WARNING }, [
      `${lost} journal entries were lost: they could not be written.`,
    ]);
  }

  async #segment(): Promise<FileHandle> {
    const now = this.#clock.now();
    const isOld = now - this.#since >= this.#limits.segmentMsMax;
    const isFull = isOld || this.#size >= (this.retention ?? this.#limits).segmentBytesMax;
    if (this.#file && !isFull) return this.#file;
    await makeDirectories(this.#directory);
    const next = await open(
      segmentPath(this.#directory, this.#nextCursor),
      constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC,
      0o640,
    );
    const full = this.#file;
    this.#file = next;
    this.#size = 0;
    this.#since = now;
    if (!full) return next;
    await full.close().catch(() => {});
    await this.#removeOld();
    return next;
  }

  async #removeOld(): Promise<void> {
    const segments = await listSegments(this.#directory);
    const excess = Math.max(0, segments.length - (this.retention ?? this.#limits).segmentsMax);
    for (const { path } of segments.slice(0, excess)) await rm(path, { force: true });
  }

  #notifyReaders(): void {
    for (const wake of [...this.#waiting]) wake();
  }
}

/** Numbers the entries from index `from` on, until they fill about `room` bytes. It takes at least one. */
function linesFitting(
  entries: readonly string[],
  from: number,
  cursor: number,
  room: number,
): { readonly text: Buffer; readonly count: number } {
  let lines = "";
  let count = 0;
  do {
    lines += withCursor(cursor + count, entries[from + count] as string);
    count += 1;
  } while (from + count < entries.length && lines.length < room);
  return { text: Buffer.from(lines), count };
}
