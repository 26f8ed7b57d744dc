import type { ConfState, Entry, HardState, NodeId } from "../../index.js";
import type { Disk } from "../disk/disk.js";
import type { Member } from "../types.js";
import type { Damage } from "../wal/damage.js";

/** Options of `inspectFolder` and `verifyFolder`. */
export interface InspectOptions {
  /** The real disk by default. */
  readonly disk?: Disk;
}

/** The contents of a member's directory. Sizes are in bytes. */
export interface FolderReport {
  /** The directory that contains `log` and `snapshots`: the given one or a subdirectory. */
  readonly directory: string;
  /** True if a running member has it open. Writes in progress may then appear incomplete. */
  readonly inUse: boolean;
  /** Null if no segment header could be read. */
  readonly clusterId: string | null;
  readonly id: NodeId | null;
  readonly hardState: HardState;
  /** The log continues after this index. */
  readonly base: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Oldest first. */
  readonly segments: readonly SegmentReport[];
  /** Newest first. */
  readonly snapshots: readonly SnapshotReport[];
  /** Partial snapshots left by an interrupted transfer. */
  readonly incoming: readonly IncomingReport[];
  /**
   * The membership at the known commit index or, after fatal damage, in the newest intact snapshot.
   */
  readonly membership: MembershipReport;
  /** Entries after `base`, or after the last damage that was skipped. */
  readonly entries: readonly Entry[];
  /** All damage found, in file order. */
  readonly damages: readonly FolderDamage[];
}

/** A segment of the log. */
export interface SegmentReport {
  readonly file: string;
  readonly sequence: number;
  /** The file's size. `used` is the part that contains data. */
  readonly bytes: number;
  readonly used: number;
  readonly batches: number;
  readonly frames: number;
  /** Index of the first entry, including entries that were later replaced; 0 if there is none. */
  readonly firstIndex: number;
  readonly lastIndex: number;
}

/** A snapshot's file. */
export interface SnapshotReport {
  readonly file: string;
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
  /** True if the file is complete and undamaged. */
  readonly whole: boolean;
  /** True if the log refers to it. Other snapshots are not used. */
  readonly marked: boolean;
  /** Empty if its header cannot be read. */
  readonly members: readonly Member[];
}

/** A partially received snapshot. */
export interface IncomingReport {
  readonly file: string;
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
}

/** The group's membership. */
export interface MembershipReport {
  readonly confState: ConfState;
  readonly members: readonly Member[];
  /** Changes in the log that were not known to be committed, by index. */
  readonly uncommitted: readonly number[];
}

/** Damage and its effect on the member's next start. */
export interface FolderDamage extends Damage {
  /**
   * `cut`: the member truncates the log and loses nothing acknowledged. `passed-over`: it skips
   * this file. `refused`: it does not start.
   */
  readonly outcome: "cut" | "passed-over" | "refused";
  /** The recommended action. */
  readonly advice: string;
}
