import type { Bytes, KvError, WatchEvent } from "@flotilla/kv-client";
import type { RevisionChanges } from "../store/history/revision-changes.js";

/** Which events a watcher does not want. */
export type WatchFilter = "no-put" | "no-delete";

/** A watch request. `key` and `rangeEnd` have the same meaning as in `RangeRequest`. */
export interface WatchRequest {
  /** At least one byte (etcd's API turns an empty key into one zero byte before it comes here). */
  readonly key: Bytes;
  readonly rangeEnd?: Bytes;
  /** First revision to deliver. 0 or less (the default) means the next revision. */
  readonly startRevision?: number;
  readonly filters?: readonly WatchFilter[];
  /** Asks for an empty batch when nothing happened for `progressIntervalMs`. */
  readonly progress?: boolean;
}

/**
 * The events of whole revisions, in order. Watchers with the same range and filters get the same
 * batch object, and all watchers share the event objects. A server may therefore cache each
 * encoding in a `WeakMap`. Batches must not be modified, because their bytes are views of the
 * store's memory.
 *
 * Events always have `prevKv` unless it was compacted, so omit it for watchers that did not request
 * it. It may be loaded from disk, so read it before `deliver` returns or not at all.
 */
export interface WatchBatch {
  /** Everything up to this revision was delivered with this batch: resume from `revision + 1`. */
  readonly revision: number;
  /** Never split within a revision; empty only for progress. */
  readonly events: readonly WatchEvent[];
}

/** Why the hub ended a watcher. */
export type WatchEnd =
  /** The next revision the watcher needs is compacted away; it can only start over. */
  | { readonly reason: "compacted"; readonly compactRevision: number }
  /** For a proxied watch: the upstream server's error. */
  | { readonly reason: "refused"; readonly error: KvError }
  /** `deliver` threw. */
  | { readonly reason: "sink-failed"; readonly error: unknown }
  | { readonly reason: "closed" };

/** Where a watcher's events go. Called synchronously, never from within `hub.watch()` itself. */
export interface WatchSink {
  /**
   * Always accepts the batch, and must not write to the store. Returns false if the sink is full.
   * The hub then buffers nothing, and catches up from history after `resume()`, so a slow watcher
   * costs no memory.
   */
  deliver(batch: WatchBatch): boolean;
  /** The final call, after the hub has removed the watcher. Not called after `cancel()`. */
  ended(end: WatchEnd): void;
}

/** A watcher's handle. */
export interface Watcher {
  /** First revision it will see. */
  readonly startRevision: number;
  /**
   * True when everything up to the store's revision was delivered and the sink is not full; false also while
   * its start lies in the future.
   */
  readonly synced: boolean;
  /** Ends it; no call to the sink follows. */
  cancel(): void;
  /** Signals that the sink has room. Delivery resumes in a later turn, never during this call. */
  resume(): void;
  /**
   * Requests an empty batch with the store's revision. It is delivered during this call if the
   * watcher is synced, and otherwise as soon as it is.
   */
  requestProgress(): void;
}

/** The store interface that the hub needs. `MvccStore` implements it. */
export interface WatchSource {
  readonly revision: number;
  readonly compactRevision: number;
  /** Called synchronously at the end of each applied batch that changed keys. */
  onChanges: ((revisions: readonly RevisionChanges[]) => void) | undefined;
  /** Called after a snapshot replaced the whole state. */
  onRestore: (() => void) | undefined;
  /**
   * Visits whole revisions from `startRevision`, stopping after about `maxChanges` changes. Returns
   * the first revision not visited, which is the store's revision + 1 at the end. Throws KvError
   * `compacted`.
   */
  scanHistory(
    startRevision: number,
    maxChanges: number,
    visit: (changes: RevisionChanges) => void,
  ): number;
}

/** Tuning of a hub. */
export interface WatchHubOptions {
  /** Silence after which a watcher with `progress` gets an empty batch; 600,000 (etcd's 10 min). */
  readonly progressIntervalMs?: number;
  /** History changes scanned per event loop turn; 2,000 by default. */
  readonly catchUpChanges?: number;
  /** Runs a turn later; `setImmediate` by default. */
  readonly schedule?: (turn: () => void) => void;
}
