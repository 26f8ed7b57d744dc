import type { Entry, HardState, NodeId } from "../../index.js";
import type { Disk } from "../disk/disk.js";
import type { Terms } from "./terms.js";

/** The log's owner, written in every segment header. */
export interface WalIdentity {
  readonly clusterId: string;
  readonly id: NodeId;
}

/** Options of `Wal.open`. */
export interface WalOptions extends WalIdentity {
  readonly disk: Disk;
  /** A directory used only by the log. */
  readonly directory: string;
  /**
   * Maximum size of a log segment; 32 MiB by default. Segments start at 1 MiB and grow fourfold.
   */
  readonly segmentBytes?: number;
  /** Maximum batch size, unless one entry is larger; 4 MiB by default. */
  readonly maxBatchBytes?: number;
  /** Milliseconds between attempts while the disk is full; 250 by default. */
  readonly diskFullRetryMs?: number;
  /** Entries up to this index are not needed. Segments with only such entries are not read. */
  readonly after?: number;
  /** If true, the opened content omits the entries. Read them with `entries`. */
  readonly leaveEntries?: boolean;
  /** Called when the disk becomes full, and when there is room again. */
  readonly onDiskFull?: (full: boolean) => void;
}

/** Data to persist together in one batch. */
export interface WalRecord {
  readonly entries?: readonly Entry[];
  readonly hardState?: HardState | null;
  /** A snapshot that is durable in its own file. */
  readonly snapshot?: SnapshotPoint | null;
  /** True if the snapshot came from the leader and replaces the log. */
  readonly restart?: boolean;
  /** False when only the commit index moved: it is then written with the next batch. */
  readonly sync: boolean;
  /** True if the thread has no other work and may block on the sync. */
  readonly alone?: boolean;
}

/** A snapshot's position in the log. */
export interface SnapshotPoint {
  readonly index: number;
  readonly term: number;
}

/** The contents of a log when it was opened. */
export interface WalContent {
  /** True when there was no log yet. */
  readonly fresh: boolean;
  readonly hardState: HardState;
  /** The log continues after this index: entries up to it are gone. */
  readonly base: number;
  /** Index of the last entry; `base` where there is none. */
  readonly last: number;
  /** The terms of the entries from `base + 1` to `last`. */
  readonly terms: Terms;
  /**
   * The entries after `base`, unless `leaveEntries` is set. Their data is a view of the read
   * buffer.
   */
  readonly entries: readonly Entry[];
  /** All snapshots known to have been durable, oldest first. */
  readonly snapshots: readonly SnapshotPoint[];
}

/** The log of one member: {@link Wal}, or {@link VolatileLog} for members in memory. */
export interface DurableLog {
  /** Resolves once the record and all before it are durable. */
  append(record: WalRecord): Promise<void>;
  /**
   * Synchronously reads durable entries in [low, high): at least one, and at most `maxBytes`.
   * Absent for an in-memory log.
   *
   * @throws RaftError `corrupt`, `storage-failed`
   */
  entries?(low: number, high: number, maxBytes: number): Entry[];
  /** Allows the entries up to `index` to be deleted. */
  release(index: number): Promise<void>;
  /** Waits for a running fsync and discards the writes queued after it. */
  close(): Promise<void>;
}

/** A no-op log for in-memory members. Appends resolve immediately and in order. */
export class VolatileLog implements DurableLog {
  async append(): Promise<void> {}

  async release(): Promise<void> {}

  async close(): Promise<void> {}
}
