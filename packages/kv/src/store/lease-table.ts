import type { LeaseId } from "@flotilla/kv-client";
import type { Key } from "./key-range.js";

interface Lease {
  readonly ttl: number;
  /** Seconds left at the last checkpoint; 0 without one. */
  remaining: number;
  readonly keys: Set<Key>;
  /** Sequence number in grant order. */
  readonly place: number;
}

/** A lease, its granted seconds, and those left at its last checkpoint (0 without one). */
export interface LeaseTtl {
  readonly id: LeaseId;
  readonly ttl: number;
  readonly remaining: number;
}

/** The existing leases and their attached keys. It does not track time. */
export class LeaseTable {
  readonly #leases = new Map<LeaseId, Lease>();
  readonly #views = new Set<LeaseView>();
  #places = 0;
  #hasCheckpoints = false;

  get size(): number {
    return this.#leases.size;
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  ttl(id: LeaseId): number | undefined {
    return this.#leases.get(id)?.ttl;
  }

  grant(id: LeaseId, ttl: number): void {
    this.#leases.set(id, { ttl, remaining: 0, keys: new Set(), place: this.#places++ });
  }

  /**
   * Records a lease's remaining seconds for the next leader; 0 is the full TTL. Ignores unknown
   * IDs.
   */
  checkpoint(id: LeaseId, remaining: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    if (remaining > 0) this.#hasCheckpoints = true;
    lease.remaining = remaining;
  }

  /** False while no lease ever had a checkpoint. */
  get hasCheckpoints(): boolean {
    return this.#hasCheckpoints;
  }

  revoke(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    for (const view of this.#views) view.keep(id, lease);
    this.#leases.delete(id);
  }

  attach(id: LeaseId, key: Key): void {
    this.#leases.get(id)?.keys.add(key);
  }

  detach(id: LeaseId, key: Key): void {
    this.#leases.get(id)?.keys.delete(key);
  }

  /** The lease's keys in no order, without a copy. */
  keySet(id: LeaseId): ReadonlySet<Key> {
    return this.#leases.get(id)?.keys ?? new Set();
  }

  /** The lease's keys in order. */
  keys(id: LeaseId): Key[] {
    return [...(this.#leases.get(id)?.keys ?? [])].sort();
  }

  *[Symbol.iterator](): Generator<LeaseTtl> {
    for (const [id, { ttl, remaining }] of this.#leases) yield { id, ttl, remaining };
  }

  /** Returns a point-in-time view of all leases. Release it with `close()`. */
  view(): LeaseView {
    const view = new LeaseView(this, this.#leases, this.#places, () => this.#views.delete(view));
    this.#views.add(view);
    return view;
  }
}

/**
 * A point-in-time view of the leases, without a copy. It iterates the live table in grant order,
 * and saves any lease that is revoked before the iterator reaches it.
 */
export class LeaseView implements Iterable<LeaseTtl> {
  readonly size: number;
  readonly hasCheckpoints: boolean;
  readonly #leases: ReadonlyMap<LeaseId, Lease>;
  readonly #end: number;
  readonly #closed: () => void;
  readonly #revoked: LeaseTtl[] = [];
  #next = 0;

  constructor(
    { hasCheckpoints }: Pick<LeaseTable, "hasCheckpoints">,
    leases: ReadonlyMap<LeaseId, Lease>,
    end: number,
    closed: () => void,
  ) {
    this.hasCheckpoints = hasCheckpoints;
    this.#leases = leases;
    this.#end = end;
    this.#closed = closed;
    this.size = leases.size;
  }

  /** Saves a lease that is about to be revoked, if the iterator has not reached it. */
  keep(id: LeaseId, { place, ttl, remaining }: Lease): void {
    if (place >= this.#next && place < this.#end) this.#revoked.push({ id, ttl, remaining });
  }

  /** Can be iterated only once. */
  *[Symbol.iterator](): Generator<LeaseTtl> {
    try {
      for (const [id, { ttl, remaining, place }] of this.#leases) {
        if (place >= this.#end) break;
        this.#next = place + 1;
        yield { id, ttl, remaining };
      }
      this.#next = this.#end;
      yield* this.#revoked;
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#closed();
  }
}
