import type { LeaseId } from "@flotilla/kv-client";
import type { LeaseTtl } from "../store/lease-table.js";
import type { LeaseChange, LeaseRecord } from "../store/types.js";

/** The store interface that the lessor needs. `MvccStore` implements it. */
export interface LeaseSource {
  /** The term of the last applied entry. */
  readonly appliedTerm: number;
  lease(id: LeaseId): LeaseRecord | undefined;
  /** Omits the keys, so it is cheap with many leases. */
  leaseTtls(): Iterable<LeaseTtl>;
  onLease: ((change: LeaseChange) => void) | undefined;
}

/** Options of a lessor. */
export interface LessorOptions {
  readonly store: LeaseSource;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /**
   * Shortest TTL in seconds that is granted. etcd takes `ceil(3 × election timeout / 2)`: 2 with its
   * 1,000 ms.
   */
  readonly minTtlSeconds: number;
  /**
   * Milliseconds before `expired()` returns the same lease again, which gives the revoke time to
   * commit; 3,000 by default.
   */
  readonly retryMs?: number;
  /** The factor by which leases last longer while renewals are confirmed slowly; 1 by default. */
  readonly maxStretch?: number;
}

/** A lease's remaining time, as tracked by the leader. */
export interface LeaseTime {
  readonly id: LeaseId;
  readonly grantedTtl: number;
  /** Whole seconds left, rounded down; −1 when there is no such lease (any more). */
  readonly ttl: number;
}
