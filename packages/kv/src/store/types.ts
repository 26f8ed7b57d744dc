import type { Bytes, LeaseId, RangeRequest, RangeResult, WatchEvent } from "@flotilla/kv-client";
import type { Command, CommandResult } from "@flotilla/kv-client/internal";
import type { StateMachine } from "@flotilla/raft/node";

/** The changes of one revision, in write order. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** A stored lease. The leader's `Lessor` tracks its expiry. */
export interface LeaseRecord {
  readonly id: LeaseId;
  /** Granted seconds. */
  readonly ttl: number;
  readonly keys: readonly Bytes[];
}

/**
 * The MVCC state: deterministic, synchronous, in memory, no clock. It is the state machine that
 * consensus drives; reads go straight to it. Implemented by `MvccStore` in `mvcc-store.ts`.
 */
export interface Store extends StateMachine<Command, CommandResult> {
  /** Revision of the newest write; 1 for an empty store, as etcd's. */
  readonly revision: number;
  /** Reads before this revision fail. It is 0 until the first compaction. */
  readonly compactRevision: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** Throws KvError `compacted`, `future-revision`, `empty-key`. */
  range(request: RangeRequest): RangeResult;
  lease(id: LeaseId): LeaseRecord | undefined;
  leases(): readonly LeaseRecord[];
  /**
   * Returns the events in a key range from `startRevision` on, oldest first, for at most
   * `maxRevisions` revisions. Watchers resume from this history. Throws `compacted`.
   */
  history(
    key: Bytes,
    rangeEnd: Bytes | undefined,
    startRevision: number,
    options: { readonly prevKv: boolean; readonly maxRevisions: number },
  ): readonly RevisionEvents[];
  /** Called synchronously at the end of each `apply` batch with everything it changed (prevKv always set). */
  onCommit: ((revisions: readonly RevisionEvents[]) => void) | undefined;
  /** Called when leases are granted or revoked, with each new term, and after `restore`. */
  onLease: ((change: LeaseChange) => void) | undefined;
  /**
   * Computes etcd's HashKV over all retained versions up to `revision` (0 for the newest), as of
   * the call. Rejects with KvError `compacted` or `future-revision`.
   */
  hash(revision: number): Promise<{
    readonly hash: number;
    readonly revision: number;
    readonly compactRevision: number;
  }>;
  /** Bytes of keys and values kept, with all history. */
  readonly sizeBytes: number;
}

export type LeaseChange =
  | { readonly type: "granted"; readonly id: LeaseId; readonly ttl: number }
  | { readonly type: "revoked"; readonly id: LeaseId }
  /** All entries of earlier terms are applied. */
  | { readonly type: "term-began"; readonly term: number }
  | { readonly type: "restored" };
