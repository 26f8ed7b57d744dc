import type { LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { MAX_LEASE_TTL } from "../store/apply.js";
import type { LeaseChange } from "../store/types.js";
import { ExpiryHeap, type HeapItem } from "./expiry-heap.js";
import { StretchingClock } from "./lease-clock.js";
import type { LeaseSource, LeaseTime, LessorOptions } from "./types.js";

/** Default limit per `expired()` call. Polled every 100 ms, it gives etcd's 1,000 revokes/s. */
export const EXPIRED_PER_POLL = 100;

/** Minimum exact TTL. A shorter lease would expire before the grant response arrives. */
export const EXACT_TTL_SECONDS_MIN = 0.05;

interface Clocked extends HeapItem {
  readonly id: LeaseId;
  readonly ttl: number;
  /** Milliseconds on the lessor's clock. */
  expiry: number;
  /** When the holder was last heard, on the clock that is not stretched. */
  heardAt: number;
  /** Sequence number of the committed or pending checkpoint that shortens the TTL; 0 for none. */
  checkpoint: number;
}

/**
 * Tracks lease expiry on the leader. The replicated store knows which leases exist and which keys
 * are attached. Only the leader decides when a lease expires, by proposing a `lease-revoke` with
 * its term. A new leader does not know when the last keep-alive arrived, so it gives each lease the
 * time left at its last checkpoint, or else its full TTL. A lease may therefore outlive its TTL,
 * but never expires early.
 *
 * The lessor owns `store.onLease`. It has no timer: call `expired()` about every 100 ms while
 * leading.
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
  /** Number of keep-alives since startup. */
  renewals = 0;
  /** Number of expired leases that this member revoked. */
  expirations = 0;
  /** Called on the leader after a lease was granted. */
  onGranted: ((ttlSeconds: number) => void) | undefined;
  readonly #store: LeaseSource;
  readonly #now: () => number;
  readonly #time: StretchingClock;
  readonly #retryMs: number;
  readonly #leases = new Map<LeaseId, Clocked>();
  /** One entry per lease, due no later than its expiry. Renewals do not update the heap. */
  readonly #heap = new ExpiryHeap<Clocked>();
  #leading = false;
  /** The term in which this member was elected; 0 if it is not the leader. */
  #term = 0;
  /** The last checkpoint sequence number assigned. */
  #checkpoints = 0;

  constructor(options: LessorOptions) {
    this.#store = options.store;
    this.#now = options.now;
    this.#time = new StretchingClock(options.now, options.maxStretch ?? 1);
    this.#retryMs = options.retryMs ?? 3000;
    this.minTtlSeconds = options.minTtlSeconds;
    this.#store.onLease = (change) => this.#changed(change);
  }

  /** True while expiry is tracked: from `promote()`, or shortly after, until `demote()`. */
  get leading(): boolean {
    return this.#leading;
  }

  /**
   * Returns the TTL to propose for a requested one, raised to the minimum. Works on any member.
   * With `exact`, the TTL keeps millisecond precision and the minimum is
   * {@link EXACT_TTL_SECONDS_MIN}. Throws KvError `lease-ttl-too-large` above etcd's limit of 9e9
   * seconds.
   */
  grantedTtl(ttlSeconds: number, exact = false): number {
    if (ttlSeconds > MAX_LEASE_TTL) throw new KvError("lease-ttl-too-large");
    if (exact) return Math.max(Math.round(ttlSeconds * 1000) / 1000, EXACT_TTL_SECONDS_MIN);
    return Math.max(Math.ceil(ttlSeconds), this.minTtlSeconds);
  }

  /**
   * Starts tracking expiry as the leader of `term`. Each lease gets its full TTL, or the time left
   * at its checkpoint. No grace period is needed: a keep-alive is acknowledged only after a quorum
   * confirms the leader, so every holder counts from before this election.
   *
   * Timing starts when the term's first entry is applied. Only then is everything applied that
   * earlier leaders committed, such as a renewal that cleared a checkpoint.
   */
  promote(term: number): void {
    this.demote();
    this.#term = term;
    if (this.#store.appliedTerm >= term) this.#begin();
  }

  /** Stops tracking expiry after a loss of leadership. */
  demote(): void {
    this.#term = 0;
    this.#leading = false;
    this.#leases.clear();
    this.#heap.clear();
  }

  /**
   * Resets a lease to its full TTL and returns that in seconds. Throws KvError `not-leader` or
   * `lease-not-found`. The latter includes an expired lease that is not yet revoked, because its
   * holder must not be told that it is alive.
   */
  renew(id: LeaseId): number {
    const lease = this.#leased(id);
    const now = this.#time.now();
    if (lease.expiry <= now) throw new KvError("lease-not-found");
    this.#extend(lease, now);
    this.renewals++;
    return lease.ttl;
  }

  /**
   * Gives a lease its full TTL without a promise to its holder, so leadership need not be confirmed.
   * Does nothing on a follower, or if the lease has expired.
   */
  postpone(id: LeaseId): void {
    const lease = this.#leases.get(id);
    const now = this.#time.now();
    if (lease !== undefined && lease.expiry > now) this.#extend(lease, now);
  }

  /**
   * Returns the milliseconds since a lease's last renewal arrived, or since this member's election if
   * that is later. Returns undefined on a follower, and for an unknown lease.
   */
  silentMs(id: LeaseId): number | undefined {
    const lease = this.#leases.get(id);
    return lease && this.#now() - lease.heardAt;
  }

  /** Notes how many milliseconds a quorum took to confirm a renewal; see `maxStretch`. */
  noteDelay(delayMs: number): void {
    this.#time.noteDelay(delayMs);
  }

  /**
   * Returns the lease's checkpoint number, or 0 for none. The checkpoint must be cleared before a
   * renewal is acknowledged, or the next leader would give the lease less than its TTL.
   */
  checkpointOf(id: LeaseId): number {
    return this.#leases.get(id)?.checkpoint ?? 0;
  }

  /** Records that a checkpoint was cleared, unless a later one has replaced it. */
  checkpointDropped(id: LeaseId, checkpoint: number): void {
    const lease = this.#leases.get(id);
    if (lease?.checkpoint === checkpoint) lease.checkpoint = 0;
  }

  /**
   * Yields the remaining time of each unexpired lease that has used at least `intervalMs` of its
   * TTL. Propose them in this order. Each lease is measured and marked as checkpointed when it is
   * yielded.
   */
  *checkpoints(
    intervalMs: number,
  ): Generator<{ readonly id: LeaseId; readonly remaining: number }> {
    for (const lease of this.#leases.values()) {
      const remainingMs = lease.expiry - this.#time.now();
      const ttlMs = lease.ttl * 1000;
      if (ttlMs <= intervalMs || remainingMs <= 0 || remainingMs > ttlMs - intervalMs) continue;
      lease.checkpoint = ++this.#checkpoints;
      yield { id: lease.id, remaining: remainingMs / 1000 };
    }
  }

  /** Throws KvError `lease-not-found` or `not-leader`. The keys are in `store.lease(id)`. */
  timeToLive(id: LeaseId): LeaseTime {
    const lease = this.#leased(id);
    const left = Math.max(0, Math.floor((lease.expiry - this.#time.now()) / 1000));
    return { id, grantedTtl: lease.ttl, ttl: left };
  }

  /**
   * Returns up to `limit` expired leases, oldest first. A lease that still exists after `retryMs`
   * is returned again. The result is empty on a follower.
   */
  expired(limit: number = EXPIRED_PER_POLL): LeaseId[] {
    const now = this.#time.now();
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

  /** Milliseconds until `expired()` may return a lease; Infinity if no lease is tracked. */
  get nextCheckMs(): number {
    return Math.max(0, (this.#heap.first?.time ?? Number.POSITIVE_INFINITY) - this.#time.now());
  }

  #extend(lease: Clocked, now: number): void {
    lease.expiry = now + lease.ttl * 1000;
    lease.heardAt = this.#now();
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

  /** Starts tracking a lease with `remaining` seconds left. 0 means the full TTL. */
  #clock(id: LeaseId, ttl: number, remaining: number): void {
    const expiry = this.#time.now() + (remaining > 0 ? remaining : ttl) * 1000;
    const checkpoint = remaining > 0 ? ++this.#checkpoints : 0;
    const lease = { id, ttl, expiry, heardAt: this.#now(), checkpoint, time: expiry, place: -1 };
    this.#leases.set(id, lease);
    this.#heap.push(lease);
  }
}
