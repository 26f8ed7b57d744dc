import type { MemoryStorage } from "../../core/memory-storage.js";
import type { Entry, HardState, Snapshot } from "../../core/types.js";
import type { Random } from "../random.js";

/** One write that the core wants persisted. */
export interface DiskWork {
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | null;
}

/** The result of reading the disk at startup. */
export interface Recovered {
  /** How many writes of the unsynced batch survived the crash. */
  readonly survived: number;
  /** The content read back. Null if it equals what was written, which the member already tracks. */
  readonly content: RecoveredContent | null;
}

export interface RecoveredContent {
  readonly hardState: HardState;
  readonly snapshot: Snapshot | null;
  readonly entries: readonly Entry[];
}

/**
 * A simulated member's log storage. One batch is in progress at a time. A crash between `begin` and
 * `sync` may keep any part of it.
 */
export interface LogDisk {
  begin(batch: readonly DiskWork[]): void;
  /** Makes the current batch durable. */
  sync(): void;
  /** Stores a local snapshot. Its file is durable now, and its marker goes into the next batch. */
  keepSnapshot(snapshot: Snapshot): void;
  /**
   * Simulates a power loss or failed fsync. With `mayRefuse`, the result may be indistinguishable
   * from corruption, so that the member must refuse to start.
   */
  crash(random: Random, mayRefuse: boolean): void;
  /** Reads the disk. May throw `corrupt`, which is correct only if `mayRefuse` is true. */
  recover(random: Random): Recovered;
  /** True if the disk was damaged, so that refusing to start is correct. */
  readonly mayRefuse: boolean;
  /** True if the batch still fits into the reserve of a full disk. */
  hasRoom(batch: readonly DiskWork[]): boolean;
  /** Corrupts durable data. Returns false if there is nothing to corrupt. */
  rot(random: Random): boolean;
}

/** Loads recovered content into `storage`. */
export function fill(storage: MemoryStorage, content: RecoveredContent): void {
  if (content.snapshot !== null) storage.applySnapshot(content.snapshot);
  storage.append(content.entries);
  storage.setHardState(content.hardState);
}
