import { appendFile, readdir, readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { RETENTION_MS, type Sample, type Subject } from "./sample.js";

/** The disk space of all files. The oldest are deleted first. */
const BYTES_MAX = 45_000_000;
/** A file is parsed in one piece on the daemon's thread, and is the unit of deletion. */
const FILE_BYTES_MAX = 256 * 1024;
const FILE_MS = 6 * 3_600_000;
const BLOCK_BYTES = 4_096;
const FILE_NAME = /^(\d+)\.jsonl$/;

/** Receives a sample. `values` starts at index 1. */
export type Visitor = (time: number, values: readonly (number | null)[]) => void;

interface OpenFile {
  readonly start: number;
  readonly ids: Map<string, number>;
  bytes: number;
}

/**
 * A machine's samples, in append-only files that are named by the time of their first line.
 *
 * A line is `[TIME, {ID: SUBJECT, …}, [ID, VALUE, …], …]`. It defines the IDs that are new in its file.
 * Nothing is synced, so a power loss can tear a file's end. Readers skip a damaged line, and a writer
 * never appends to a file of an earlier process or after a failed write.
 */
export class HistoryFiles {
  readonly #directory: string;
  readonly #bytesMax: number;
  #open: OpenFile | undefined;

  constructor(directory: string, bytesMax: number = BYTES_MAX) {
    this.#directory = directory;
    this.#bytesMax = bytesMax;
  }

  /** Appends the samples of the interval that starts at `time`. Calls must not overlap. */
  async append(time: number, samples: readonly Sample[]): Promise<void> {
    let file = this.#open;
    this.#open = undefined;
    if (
      !file ||
      file.bytes >= FILE_BYTES_MAX ||
      time < file.start ||
      time >= file.start + FILE_MS
    ) {
      file = await this.#create(time);
    }
    const { ids } = file;
    const added: Record<number, Subject> = {};
    const rows = samples.map(({ subject, values }) => {
      const key = JSON.stringify(subject);
      if (!ids.has(key)) {
        added[ids.size] = subject;
        ids.set(key, ids.size);
      }
      return [ids.get(key), ...values];
    });
    const line = `${JSON.stringify([time, added, ...rows])}\n`;
    await appendFile(this.#path(file.start), line, { mode: 0o600 });
    file.bytes += Buffer.byteLength(line);
    this.#open = file;
  }

  /** Visits the samples from `since` until before `until`, for the subjects that get a visitor. */
  async scan(
    { since, until }: { readonly since: number; readonly until: number },
    visitorOf: (subject: Subject) => Visitor | undefined,
    signal?: AbortSignal,
  ): Promise<void> {
    for (const start of await this.#starts()) {
      if (start >= until + 1_000 || start + FILE_MS <= since) continue;
      signal?.throwIfAborted();
      // It may have expired meanwhile.
      const text = await readFile(this.#path(start), "utf8").catch(() => "");
      const visitors = new Map<unknown, Visitor | undefined>();
      for (const line of text.split("\n")) {
        const [time, added, ...rows] = parseLine(line);
        if (typeof time !== "number") continue;
        for (const [id, subject] of Object.entries((added ?? {}) as Record<string, Subject>)) {
          if (typeof subject?.unit === "string") visitors.set(Number(id), visitorOf(subject));
        }
        if (time < since || time >= until) continue;
        for (const row of rows) if (Array.isArray(row)) visitors.get(row[0])?.(time, row);
      }
    }
  }

  /** Deletes what has expired, and makes room for one more file. */
  async #create(time: number): Promise<OpenFile> {
    await makeDirectories(this.#directory, 0o700);
    const starts = await this.#starts();
    let bytes = FILE_BYTES_MAX;
    for (const start of starts.toReversed()) {
      bytes += Math.ceil((await stat(this.#path(start))).size / BLOCK_BYTES) * BLOCK_BYTES;
      const isExpired = start + FILE_MS <= time - RETENTION_MS;
      if (isExpired || bytes > this.#bytesMax) await rm(this.#path(start));
    }
    // After the clock was set back, a file may have this name already.
    let start = time;
    while (starts.includes(start)) start++;
    return { start, ids: new Map(), bytes: 0 };
  }

  async #starts(): Promise<number[]> {
    const names = await readdir(this.#directory).catch(() => []);
    const starts = names.flatMap((name) => FILE_NAME.exec(name)?.[1] ?? []);
    return starts.map(Number).sort((a, b) => a - b);
  }

  #path(start: number): string {
    return join(this.#directory, `${start}.jsonl`);
  }
}

function parseLine(line: string): unknown[] {
  try {
    const parsed: unknown = line && JSON.parse(line);
    return Array.isArray(parsed) ? parsed : [];
  } catch {
    return [];
  }
}
