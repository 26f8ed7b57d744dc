import { KvError } from "../api/errors.js";
import type { LeaseId } from "../api/types.js";
import { MAX_LEASE_TTL } from "../store/apply.js";
import type { LeaseChange } from "../store/types.js";
import { ExpiryHeap, type HeapItem } from "./expiry-heap.js";
import type { LeaseSource, LeaseTime, LessorOptions } from "./types.js";

/** Leases told by one `expired()`: at a poll every 100 ms that is etcd's 1,000 revokes a second. */
export const EXPIRED_PER_POLL = 100;

/** The shortest TTL to the millisecond: what is shorter would be over before its answer is there. */
export const EXACT_TTL_SECONDS_MIN = 0.05;

interface Clocked extends HeapItem {
  readonly id: LeaseId;
  readonly ttl: number;
  /** Milliseconds on the lessor's clock. */
  expiry: number;
  /** Number of the checkpoint that tells, or is about to, that less than the TTL is left; 0 for none. */
  checkpoint: number;
}

/**
 * The clock of leases. It runs on the leader only: the store knows which leases exist and which
 * keys hang on them, every member alike; when a lease ends is the leader's judgement, which it
 * makes true by proposing a `lease-revoke` with its term. A new leader cannot know when the last one
 * saw a keep-alive: it gives a lease what was left at its last checkpoint, or else its whole TTL. It may
 * live longer than granted, never shorter.
 *
 * It owns `store.onLease`. It has no timer: call `expired()` every 100 ms or so while leading.
 *
 * @example
 * ```ts
 * const lessor = new Lessor({ store, now: () => performance.now(), minTtlSeconds: 2 });
 * lessor.promote(term);
 * setInterval(() => {
 *   for (const id of lessor.expired()) propose({ type: "lease-revoke", id, term });
 * }, 100);
 * ```
 */
export class Lessor {
  readonly minTtlSeconds: number;
  /** Keep-alives of leases since the start. */
  renewals = 0;
  /** Leases whose time had run out, ended by this member. */
  expirations = 0;
  /** Called on the leader after a lease was granted. */
  onGranted: ((ttlSeconds: number) => void) | undefined;
  readonly #store: LeaseSource;
  readonly #now: () => number;
  readonly #retryMs: number;
  readonly #leases = new Map<LeaseId, Clocked>();
  /** Each lease once, at a time no later than its expiry: renewing does not touch the heap. */
  readonly #heap = new ExpiryHeap<Clocked>();
  #leading = false;
  /** That in which this member was elected; 0 for none. */
  #term = 0;
  /** Made since the start: their numbers. */
  #checkpoints = 0;

  constructor(options: LessorOptions) {
    this.#store = options.store;
    this.#now = options.now;
    this.#retryMs = options.retryMs ?? 3000;
    this.minTtlSeconds = options.minTtlSeconds;
    this.#store.onLease = (change) => this.#changed(change);
  }

  /** True while it keeps the time of leases: between `promote()`, or soon after it, and `demote()`. */
  get leading(): boolean {
    return this.#leading;
  }

  /**
   * The TTL to propose for one asked for: at least the minimum. Works on any member.
   * Throws KvError `lease-ttl-too-large` above etcd's limit of 9e9 seconds. `exact` takes it as it is,
   * to the millisecond, but for what is shorter than {@link EXACT_TTL_SECONDS_MIN}.
   */
  grantedTtl(ttlSeconds: number, exact = false): number {
    if (ttlSeconds > MAX_LEASE_TTL) throw new KvError("lease-ttl-too-large");
    if (exact) return Math.max(Math.round(ttlSeconds * 1000) / 1000, EXACT_TTL_SECONDS_MIN);
    return Math.max(Math.ceil(ttlSeconds), this.minTtlSeconds);
  }

  /**
   * This member leads in `term`: every lease gets its whole TTL again, or what a checkpoint left. No more than that:
   * a keep-alive is answered only after a quorum has confirmed the leader, so that none was answered after this
   * election, and a holder who counts from its last answer counts from earlier.
   *
   * Time runs from the first entry of that term on: only then all is applied that the leaders before it committed,
   * such as a renewal that took a checkpoint back.
   */
  promote(term: number): void {
    this.demote();
    this.#term = term;
    if (this.#store.appliedTerm >= term) this.#begin();
  }

  /** This member leads no more: nothing expires here. */
  demote(): void {
    this.#term = 0;
    this.#leading = false;
    this.#leases.clear();
    this.#heap.clear();
  }

  /**
   * A keep-alive: the lease has its whole TTL again, which is returned in seconds.
   * Throws KvError `lease-not-found` (also for one that has expired and waits to be revoked, for its
   * holder must not be told that it lives) or `not-leader`.
   */
  renew(id: LeaseId): number {
    const lease = this.#leased(id);
    const now = this.#now();
    if (lease.expiry <= now) throw new KvError("lease-not-found");
    lease.expiry = now + lease.ttl * 1000;
    this.renewals++;
    return lease.ttl;
  }

  /**
   * The number of the checkpoint by which the next leader would give a renewed lease less than its TTL:
   * it must be taken back before the renewal is answered. 0: there is none.
   */
  checkpointOf(id: LeaseId): number {
    return this.#leases.get(id)?.checkpoint ?? 0;
  }

  /** That checkpoint was taken back; a later one may have been made meanwhile. */
  checkpointDropped(id: LeaseId, checkpoint: number): void {
    const lease = this.#leases.get(id);
    if (lease?.checkpoint === checkpoint) lease.checkpoint = 0;
  }

  /**
   * What is left of each lease that is granted for longer than `intervalMs` and has not its whole TTL
   * (nor nothing) left: to be proposed in that order. Looked at as it is read, and marked with that.
   */
  *checkpoints(
    intervalMs: number,
  ): Generator<{ readonly id: LeaseId; readonly remaining: number }> {
    for (const lease of this.#leases.values()) {
      const remainingMs = lease.expiry - this.#now();
      const ttlMs = lease.ttl * 1000;
      if (ttlMs <= intervalMs || remainingMs <= 0 || remainingMs > ttlMs - intervalMs) continue;
      lease.checkpoint = ++this.#checkpoints;
      yield { id: lease.id, remaining: remainingMs / 1000 };
    }
  }

  /** Throws KvError `lease-not-found` or `not-leader`. The keys are in `store.lease(id)`. */
  timeToLive(id: LeaseId): LeaseTime {
    const lease = this.#leased(id);
    const left = Math.max(0, Math.floor((lease.expiry - this.#now()) / 1000));
    return { id, grantedTtl: lease.ttl, ttl: left };
  }

  /**
   * Leases past their expiry, the oldest first, at most `limit`. Each is told again only after
   * `retryMs`, should it still exist then. Empty when not leading.
   */
  expired(limit: number = EXPIRED_PER_POLL): LeaseId[] {
    const now = this.#now();
    const due: LeaseId[] = [];
    while (due.length < limit) {
      const lease = this.#heap.first;
      if (lease === undefined || lease.time > now) break;
      this.#heap.remove(lease);
      const isDue = lease.expiry <= now;
      if (isDue) due.push(lease.id);
      lease.time = isDue ? now + this.#retryMs : lease.expiry;
      this.#heap.push(lease);
    }
    return due;
  }

  /** Milliseconds until `expired()` may have something; Infinity when nothing is clocked. */
  get nextCheckMs(): number {
    return Math.max(0, (this.#heap.first?.time ?? Number.POSITIVE_INFINITY) - this.#now());
  }

  #leased(id: LeaseId): Clocked {
    if (!this.#leading) throw new KvError("not-leader");
    const lease = this.#leases.get(id);
    if (lease === undefined) throw new KvError("lease-not-found");
    return lease;
  }

  #changed(change: LeaseChange): void {
    if (change.type === "term-began") {
      if (change.term === this.#term) this.#begin();
      return;
    }
    if (!this.#leading) return;
    if (change.type === "granted") {
      this.#clock(change.id, change.ttl, 0);
      this.onGranted?.(change.ttl);
    } else if (change.type === "revoked") this.#forget(change.id);
    else this.#restart();
  }

  #begin(): void {
    this.#leading = true;
    this.#restart();
  }

  #forget(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    this.#heap.remove(lease);
  }

  #restart(): void {
    this.#leases.clear();
    this.#heap.clear();
    for (const { id, ttl, remaining } of this.#store.leaseTtls()) this.#clock(id, ttl, remaining);
  }

  /** `remaining` seconds of `ttl` are left; 0: all of them. */
  #clock(id: LeaseId, ttl: number, remaining: number): void {
    const expiry = this.#now() + (remaining > 0 ? remaining : ttl) * 1000;
    const checkpoint = remaining > 0 ? ++this.#checkpoints : 0;
    const lease = { id, ttl, expiry, checkpoint, time: expiry, place: -1 };
    this.#leases.set(id, lease);
    this.#heap.push(lease);
  }
}
