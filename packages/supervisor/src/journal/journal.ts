import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../clock.js";
import type { SupervisorOptions } from "../options.js";
import type { JournalEntry, JournalOptions } from "../types.js";
import { type GivenEntry, type GivenOrigin, INFORMATION } from "./entry.js";
import { trimJournals } from "./machine-bound.js";
import { type Pace, readJournal } from "./reader.js";
import type { Retention } from "./retention.js";
import { type JournalLimits, JournalWriter } from "./writer.js";

/** The delay before pruning. Units are loaded and unloaded in bursts, notably at startup. */
const REMOVE_AFTER_MS = 60_000;

/** The machine's bound is checked whenever this share of it has been written. */
const CHECKED_SHARE = 0.02;

export interface MachineJournalLimits extends JournalLimits {
  /** The number of journals kept for units that are not open, newest first. */
  readonly unloadedMax: number;
  /** The size of all journals together, in bytes. Unbounded if absent. */
  readonly totalBytesMax?: number;
}

type Listeners = Pick<SupervisorOptions, "onJournalLoss" | "onTaskOutcome">;

/** The journals of a machine's units: a folder each below `directory`. */
export class Journal {
  readonly #directory: string;
  readonly #limits: MachineJournalLimits;
  readonly #clock: Clock;
  readonly #listeners: Listeners;
  readonly #writers = new Map<string, JournalWriter>();
  /** Cancels the scheduled pruning. */
  #cancelRemoval: (() => void) | undefined;
  #removal: Promise<void> = Promise.resolve();
  #trimming: Promise<void> | undefined;
  /** Bytes written since the machine's bound was checked. The first write checks it. */
  #unchecked = Number.POSITIVE_INFINITY;

  constructor(
    directory: string,
    limits: MachineJournalLimits,
    clock: Clock,
    listeners: Listeners = {},
  ) {
    this.#listeners = listeners;
    this.#directory = directory;
    this.#limits = limits;
    this.#clock = clock;
    // Prune the journals that an earlier supervisor left.
    this.#removeSoon();
  }

  /** Makes a unit's journal ready for `append`; entries of earlier runs stay. */
  async open(unit: string): Promise<void> {
    if (this.#writers.has(unit)) return;
    const writer = new JournalWriter(unit, this.#folder(unit), this.#limits, this.#clock, {
      onLoss: (error) => this.#listeners.onJournalLoss?.(unit, error),
      onWritten: (bytes) => this.#keepBound(bytes),
    });
    this.#writers.set(unit, writer);
    // Pruning now skips this folder, but may already be deleting it.
    await this.#removal;
    // Unreadable folders must not keep a unit from running: its entries are counted as lost.
    await writer.open().catch(() => {});
  }

  /** Sets how much an open journal keeps. Undefined selects the machine's default. */
  retain(unit: string, retention: Retention | undefined): void {
    const writer = this.#writers.get(unit);
    if (writer) writer.retention = retention;
  }

  append(unit: string, entry: GivenEntry): void {
    this.appendLines(unit, entry, [entry.message]);
  }

  appendLines(unit: string, origin: GivenOrigin, messages: readonly string[]): void {
    this.#writers
      .get(unit)
      ?.append({ timestamp: this.#clock.now(), priority: INFORMATION, ...origin }, messages);
  }

  /** See {@link JournalWriter.room}. */
  room(unit: string): Promise<void> | undefined {
    return this.#writers.get(unit)?.room();
  }

  /** Reads a unit's journal, even if it is closed. Yields nothing for an unknown unit. */
  readBatches(
    unit: string,
    options: JournalOptions = {},
    pace?: Pace,
  ): AsyncIterable<readonly JournalEntry[]> {
    return readJournal(unit, this.#folder(unit), this.#writers.get(unit), options, pace);
  }

  /** Like {@link readBatches}, an entry at a time. */
  read(unit: string, options: JournalOptions = {}, pace?: Pace): AsyncIterable<JournalEntry> {
    return oneByOne(this.readBatches(unit, options, pace), options.signal);
  }

  /** Lists the closed units whose journals are still kept. */
  async closedUnits(): Promise<string[]> {
    const names = await readdir(this.#directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      throw error;
    });
    return names.filter((name) => !this.#writers.has(name));
  }

  async close(unit: string): Promise<void> {
    const writer = this.#writers.get(unit);
    this.#writers.delete(unit);
    await writer?.close();
    if (writer) this.#removeSoon();
  }

  /** Call it once, at the end. */
  async closeAll(): Promise<void> {
    if (this.#cancelRemoval) this.#remove();
    await this.#removal;
    const writers = [...this.#writers.values()];
    this.#writers.clear();
    await Promise.all(writers.map((writer) => writer.close()));
    await this.#trimming;
  }

  #keepBound(written: number): void {
    const { totalBytesMax } = this.#limits;
    this.#unchecked += written;
    if (totalBytesMax === undefined || this.#trimming) return;
    if (this.#unchecked < totalBytesMax * CHECKED_SHARE) return;
    this.#unchecked = 0;
    const trimming = trimJournals(this.#directory, totalBytesMax);
    this.#trimming = this.#report("keep the logs within their size limit", trimming).then(() => {
      this.#trimming = undefined;
      this.#keepBound(0);
    });
  }

  #removeSoon(): void {
    this.#cancelRemoval ??= this.#clock.setTimer(REMOVE_AFTER_MS, () => this.#remove());
  }

  #remove(): void {
    this.#cancelRemoval?.();
    this.#cancelRemoval = undefined;
    this.#removal = this.#removal.then(() =>
      this.#report("delete the logs of removed units", this.#removeOldest()),
    );
  }

  /** Reports the outcome of background work. Resolves even if that fails. */
  #report(task: string, attempt: Promise<void>): Promise<void> {
    const { onTaskOutcome } = this.#listeners;
    return attempt.then(
      () => onTaskOutcome?.(task, undefined),
      (error: unknown) => onTaskOutcome?.(task, error),
    );
  }

  /** Removes the oldest journals of closed units. Failures are retried on the next run. */
  async #removeOldest(): Promise<void> {
    const ages: { name: string; age: number }[] = [];
    for (const name of await this.closedUnits()) {
      const times = await stat(this.#folder(name)).catch(() => undefined);
      if (times) ages.push({ name, age: times.mtimeMs });
    }
    ages.sort((a, b) => b.age - a.age);

    // One folder that cannot be deleted must not keep the others.
    const errors: unknown[] = [];
    for (const { name } of ages.slice(this.#limits.unloadedMax)) {
      if (this.#writers.has(name)) continue;
      await rm(this.#folder(name), { recursive: true, force: true }).catch((error: unknown) =>
        errors.push(error),
      );
    }
    if (errors.length > 0) throw errors[0];
  }

  /** Unit names have no slash and end in a type suffix, so they are safe as file names. */
  #folder(unit: string): string {
    return join(this.#directory, unit);
  }
}

async function* oneByOne(
  batches: AsyncIterable<readonly JournalEntry[]>,
  signal: AbortSignal | undefined,
): AsyncGenerator<JournalEntry> {
  for await (const batch of batches) {
    for (const entry of batch) {
      if (signal?.aborted) return;
      yield entry;
    }
  }
}
