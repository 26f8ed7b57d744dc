import type { LocalSupervisor } from "@flotilla/supervisor";
import type { WriterStops } from "../../data/index.js";
import type { BackupContext } from "../context.js";
import type { Item } from "../items.js";
import type { BackupTags } from "../restic/snapshots.js";
import type { Saved } from "../restic/transfer.js";

/** A machine's share of a backup. */
export interface SaveTask {
  readonly tags: BackupTags;
  readonly items: readonly Item[];
  /** The previous snapshots, by the items' keys. */
  readonly parents: Readonly<Record<string, string>>;
  /** The keys of the items whose last backup was not empty. */
  readonly hadFiles?: readonly string[];
  /** The keys of the items that must build on no skeleton, because the repository may have lost its content. */
  readonly rereads?: readonly string[];
  /** The result of the first pass. There is none if no item can need a stop. */
  readonly drafts?: Drafts;
}

/** The result of a first pass, which uploads data while its writers run. */
export interface Drafts {
  /** Saving the items stops their writers, or keeps them from starting. */
  readonly stops: boolean;
  /** The snapshots that the second pass builds on, by the items' keys. */
  readonly snapshots: Readonly<Record<string, string>>;
}

/** The type of the event which tells the manager that the stopped writers serve again. */
export const RESUMED = "resumed";

/**
 * The outcome for one item. `isDeleted` marks the error of a path that no unit mounts, and whose files
 * are gone. Its disk may only be unmounted. A snapshot with a `problem` is kept, but counts as a failure.
 */
export type ItemOutcome = { readonly key: string; readonly isDeleted?: boolean } & (
  | (Saved & { readonly isRemote?: boolean; readonly problem?: string })
  | {
      readonly error: string;
      /** For a path of a machine: all mount points that the machine has. */
      readonly mountPoints?: readonly string[];
    }
);

/** How an item is saved. */
export type Method = Exclude<Item["method"], "none">;

/** The parts of a machine that saving depends on. */
export interface SaverParts extends BackupContext {
  readonly writerStops: WriterStops;
  readonly supervisor: LocalSupervisor;
}
