import type { DiskWork, LogDisk } from "./log-disk.js";

/** A write with its completion callback. */
export interface QueuedWork extends DiskWork {
  /** False when only the commit index moved: it is then written with the next batch. */
  readonly sync: boolean;
  /** Called once the write is durable, or earlier if it needs no sync. */
  readonly done: () => void;
}

/** The queue's interface to its member. */
export interface WriteQueueHost {
  /** Runs an action after the simulated write latency, unless the member crashes first. */
  afterWrite(run: () => void): void;
  /** Called for each durable write, to update the member's record of its disk. */
  persisted(work: QueuedWork): void;
  /** Called after a batch and all of its callbacks have completed. */
  written(): void;
  /** Called when an fsync fails. The batch's state is unknown, and the member must stop. */
  syncFailed(): void;
}

/**
 * A member's write queue, with group commit: one batch is in progress at a time, and all writes
 * waiting when it ends form the next.
 */
export class WriteQueue {
  readonly #disk: LogDisk;
  readonly #host: WriteQueueHost;
  #waiting: QueuedWork[] = [];
  #inProgress: QueuedWork[] = [];
  /** Writes that needed no sync. They are reported as done, and persisted with the next batch. */
  #carried: QueuedWork[] = [];
  #failNext = false;
  #full = false;

  constructor(disk: LogDisk, host: WriteQueueHost) {
    this.#disk = disk;
    this.#host = host;
  }

  push(work: QueuedWork): void {
    if (!work.sync && this.#waiting.length === 0 && this.#inProgress.length === 0) {
      this.#carried.push(work);
      work.done();
      return;
    }
    this.#waiting.push(work);
    this.#next();
  }

  /** The next fsync fails. */
  failNextSync(): void {
    this.#failNext = true;
  }

  /** While the disk is full only what fits into the log's reserve is written; the rest waits. */
  setFull(full: boolean): void {
    this.#full = full;
    this.#next();
  }

  /** Clears the queue. Returns the batch in progress, any part of which may be durable. */
  crash(): readonly DiskWork[] {
    const batch = this.#inProgress;
    this.#waiting = [];
    this.#inProgress = [];
    this.#carried = [];
    this.#failNext = false;
    this.#full = false;
    return batch;
  }

  #next(): void {
    if (this.#inProgress.length > 0 || this.#waiting.length === 0) return;
    const batch = this.#carried.length === 0 ? this.#waiting : [...this.#carried, ...this.#waiting];
    if (this.#full && !this.#disk.hasRoom(batch)) return;
    const carried = this.#carried.length;
    this.#carried = [];
    this.#waiting = [];
    this.#inProgress = batch;
    this.#disk.begin(batch);
    this.#host.afterWrite(() => this.#finish(carried));
  }

  #finish(carried: number): void {
    if (this.#failNext) {
      this.#host.syncFailed();
      return;
    }
    this.#disk.sync();
    const batch = this.#inProgress;
    this.#inProgress = [];
    for (const [at, work] of batch.entries()) {
      this.#host.persisted(work);
      if (at >= carried) work.done();
    }
    this.#next();
    this.#host.written();
  }
}
