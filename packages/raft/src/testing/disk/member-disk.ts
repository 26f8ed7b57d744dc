import { RaftError } from "../../core/errors.js";
import type { HardState, NodeId, Snapshot } from "../../core/types.js";
import type { MemberStorage } from "../group/member-storage.js";
import type { Invariants } from "../invariants/invariants.js";
import { violated } from "../invariants/violation.js";
import type { Watched } from "../invariants/watched.js";
import type { Random } from "../random.js";
import { ByteDisk } from "./byte-disk.js";
import { EntryDisk } from "./entry-disk.js";
import { type DiskWork, fill, type LogDisk } from "./log-disk.js";
import { type QueuedWork, WriteQueue, type WriteQueueHost } from "./write-queue.js";

export interface MemberDiskOptions {
  readonly id: NodeId;
  /**
   * Whether entries are stored as objects (fast) or in the real log format on simulated sectors,
   * which can be torn or corrupted.
   */
  readonly disk: "entries" | "bytes";
  /** Bytes of a segment of the log, with "bytes". */
  readonly segmentBytes: number;
}

/** The disk's interface to its member. */
export interface MemberDiskHost extends Omit<WriteQueueHost, "persisted"> {
  /** The member, as seen by the invariant checks. */
  readonly watched: Watched;
  newStorage(): MemberStorage;
  /** A snapshot from the leader is durable. */
  restored(snapshot: Snapshot): void;
}

const NOTHING_DURABLE: HardState = { term: 0, vote: 0, commit: 0 };

/** A member's disk and write queue, with a record of its durable state. */
export class MemberDisk {
  storage: MemberStorage;
  hardState: HardState = NOTHING_DURABLE;
  readonly #invariants: Invariants;
  readonly #host: MemberDiskHost;
  readonly #disk: LogDisk;
  readonly #writes: WriteQueue;
  /** The batch that was unsynced at the last crash. */
  #torn: readonly DiskWork[] = [];

  constructor(options: MemberDiskOptions, invariants: Invariants, host: MemberDiskHost) {
    const { id, disk, segmentBytes } = options;
    this.#invariants = invariants;
    this.#host = host;
    this.storage = host.newStorage();
    this.#disk = disk === "bytes" ? new ByteDisk(id, segmentBytes) : new EntryDisk();
    this.#writes = new WriteQueue(this.#disk, {
      afterWrite: (run) => host.afterWrite(run),
      persisted: (work) => this.#persist(work),
      written: () => host.written(),
      syncFailed: () => host.syncFailed(),
    });
  }

  /** True if the disk may be damaged, which only recovery will reveal. */
  get mayBeDamaged(): boolean {
    return this.#disk.mayRefuse;
  }

  /** Writes the group's initial snapshot. */
  found(snapshot: Snapshot): void {
    this.#disk.begin([{ hardState: null, entries: [], snapshot }]);
    this.#disk.sync();
    this.storage.applySnapshot(snapshot);
  }

  write(work: QueuedWork): void {
    this.#writes.push(work);
  }

  keepSnapshot(snapshot: Snapshot): void {
    this.#disk.keepSnapshot(snapshot);
  }

  failNextSync(): void {
    this.#writes.failNextSync();
  }

  setFull(full: boolean): void {
    this.#writes.setFull(full);
  }

  /** Simulates a power loss. See `LogDisk.crash` for `mayRefuse`. */
  crash(random: Random, mayRefuse: () => boolean): void {
    this.#torn = this.#writes.crash();
    this.#disk.crash(random, this.#torn.length > 0 && mayRefuse());
  }

  /** Corrupts durable data. Returns false if there is nothing to corrupt. */
  rot(random: Random): boolean {
    return this.#disk.rot(random);
  }

  /** Recovers the state, as on a restart. Returns false if the disk is corrupt. */
  recover(random: Random): boolean {
    try {
      const { survived, content } = this.#disk.recover(random);
      for (const work of this.#torn.slice(0, survived)) this.#persist(work);
      this.#torn = [];
      if (content === null) return true;
      const storage = this.#host.newStorage();
      fill(storage, content);
      this.#invariants.recovered(this.#host.watched, storage, content.hardState);
      this.storage = storage;
      return true;
    } catch (error) {
      if (!RaftError.is(error) || error.code !== "corrupt") throw error;
      if (!this.#disk.mayRefuse) violated("an undamaged log is recovered", error.message);
      return false;
    }
  }

  #persist({ hardState, entries, snapshot }: DiskWork): void {
    this.#invariants.persisting(this.#host.watched, hardState, snapshot, entries);
    if (hardState !== null) {
      this.storage.setHardState(hardState);
      this.hardState = hardState;
    }
    if (snapshot !== null) {
      this.storage.applySnapshot(snapshot);
      this.#host.restored(snapshot);
    }
    this.storage.append(entries);
  }
}
