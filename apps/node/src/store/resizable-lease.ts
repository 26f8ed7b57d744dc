import { abortable } from "@flotilla/internal";
import { type KeyValue, KvError } from "@flotilla/kv";

type RenewOptions = Parameters<KeyValue["leaseKeepAlive"]>[1];

/** One of the store's leases. */
export interface Grant {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The store does not expire it before this time. */
  expiresAt: number;
}

/** The store and the clock of a {@link ResizableLease}. */
export interface LeaseBackend {
  readonly store: Pick<KeyValue, "leaseKeepAlive" | "leaseRevoke">;
  readonly now: () => number;
  grant(ttlSeconds: number, signal: AbortSignal): Promise<Grant>;
  /** Resolves once the first lease has no keys, because they are attached to the second. */
  moveKeys(from: bigint, to: bigint, signal: AbortSignal): Promise<void>;
  /** Makes writes find a lease under a new ID, which it returns. */
  alias(lease: ResizableLease): bigint;
  /** Called when the lease with this ID is no longer used. */
  forget(id: bigint): void;
}

/**
 * A lease whose TTL can change. etcd's cannot, so the keys move to a second lease, and both are renewed
 * meanwhile. No key ever expires before a time that {@link validMs} has promised: a shorter lease gets
 * its first key only when it outlasts all promises.
 */
export class ResizableLease {
  readonly #backend: LeaseBackend;
  #id: bigint;
  readonly #writes = new Set<Promise<unknown>>();
  /** Receives all writes. */
  #current: Grant;
  /** Has no keys yet, and is about to replace the current one. */
  #next: Grant | undefined;
  /** Was replaced, and may still have keys. */
  #previous: Grant | undefined;
  /** Settles when the writes that may add a key to the previous lease have ended. */
  #previousWrites: Promise<unknown> = Promise.resolve();
  #validUntil: number;
  /** When the last answer arrived that showed the keys to exist. */
  #answeredAt: number;
  #lapsedSeconds: number | undefined;

  constructor(backend: LeaseBackend, grant: Grant) {
    this.#id = grant.id;
    this.#backend = backend;
    this.#current = grant;
    this.#validUntil = grant.expiresAt;
    this.#answeredAt = backend.now();
  }

  /** The ID for writes. A change of the TTL keeps it, and `ResizableLeases.store` translates it. */
  get id(): bigint {
    return this.#id;
  }

  /** Changes {@link id}, which tells its writers that keys may be missing. All keys and deadlines stay. */
  rename(): void {
    this.#backend.forget(this.#id);
    this.#id = this.#backend.alias(this);
  }

  /** The time that a renewal gains. During a change, it is the shorter of the two TTLs. */
  get ttlSeconds(): number {
    return Math.min(...this.#grants.map(({ ttlSeconds }) => ttlSeconds));
  }

  /** The TTL that writes get. During a change, it is the old one until the switch. */
  get writeTtlSeconds(): number {
    return this.#current.ttlSeconds;
  }

  /** Milliseconds for which all keys remain, even if no further renewal succeeds. */
  get validMs(): number {
    return Math.max(0, this.#validUntil - this.#backend.now());
  }

  /** Whether the lease has this TTL, and no change is in progress. */
  isSettledAt(ttlSeconds: number): boolean {
    return this.#grants.length === 1 && this.#current.ttlSeconds === ttlSeconds;
  }

  /** Renews the lease. Rejects with `lease-not-found` if keys may have expired. */
  async renew(options: RenewOptions): Promise<void> {
    // The TTL counts from when the store receives the request, which may be right after this.
    const sent = this.#backend.now();
    await Promise.all(this.#grants.map((grant) => this.#renew(grant, sent, options)));
    this.#answeredAt = this.#backend.now();
    this.#extendValidity();
  }

  /**
   * Changes the TTL as far as is safe now. Call it after each renewal until {@link isSettledAt}, one call
   * at a time. `onSwitch` is called when writes begin to get the new TTL.
   */
  async resize(ttlSeconds: number, signal: AbortSignal, onSwitch?: () => void): Promise<void> {
    await this.#emptyPrevious(signal);
    if (this.#next?.ttlSeconds !== ttlSeconds) this.#dropNext();
    if (this.#current.ttlSeconds === ttlSeconds) return;

    this.#next ??= await this.#backend.grant(ttlSeconds, signal);
    if (this.#next.expiresAt < this.#validUntil) return;
    // After a partition, a write must not bring an expired key back under the new lease.
    if (this.#backend.now() - this.#answeredAt > this.#current.ttlSeconds * 1_000) return;

    this.#previous = this.#current;
    this.#previousWrites = Promise.allSettled(this.#writes);
    this.#current = this.#next;
    this.#next = undefined;
    onSwitch?.();
    await this.#emptyPrevious(signal);
  }

  /** Returns, once, the TTL of a lease that ran out before it could replace the current one. */
  takeLapsedSeconds(): number | undefined {
    const seconds = this.#lapsedSeconds;
    this.#lapsedSeconds = undefined;
    return seconds;
  }

  /** The store's ID for a write that is sent now. Pass that write to {@link track}. */
  get storeId(): bigint {
    return this.#current.id;
  }

  /** Makes a move of the keys wait for a write, which may add one. */
  track(write: Promise<unknown>): void {
    const done = (): boolean => this.#writes.delete(write);
    this.#writes.add(write);
    write.then(done, done);
  }

  /** Deletes the keys at once. */
  async revoke(signal: AbortSignal): Promise<void> {
    const { store } = this.#backend;
    this.abandon();
    await Promise.all(this.#grants.map(({ id }) => store.leaseRevoke(id, { signal })));
  }

  /** Leaves the keys to expire. */
  abandon(): void {
    this.#backend.forget(this.id);
  }

  get #grants(): Grant[] {
    return [this.#previous, this.#current, this.#next].filter((grant) => grant !== undefined);
  }

  async #renew(grant: Grant, sent: number, options: RenewOptions): Promise<void> {
    try {
      await this.#backend.store.leaseKeepAlive(grant.id, options);
      grant.expiresAt = sent + grant.ttlSeconds * 1_000;
    } catch (error) {
      if (grant === this.#current || grant === this.#previous) throw error;
      if (grant !== this.#next) return;
      // A timeout may be a partition, which says nothing about the TTL.
      const hasLapsed = KvError.is(error) && error.code === "lease-not-found";
      if (hasLapsed) this.#lapsedSeconds = grant.ttlSeconds;
      this.#dropNext();
    }
  }

  /** That lease never had a key. The validity must rise with the TTL, of which callers reserve a share. */
  #dropNext(): void {
    this.#next = undefined;
    this.#extendValidity();
  }

  /** A longer lease without keys limits nothing: one renewal makes it outlast all promises. */
  #extendValidity(): void {
    const limiting = this.#grants.filter(
      (grant) => grant !== this.#next || grant.ttlSeconds < this.#current.ttlSeconds,
    );
    const earliest = Math.min(...limiting.map(({ expiresAt }) => expiresAt));
    this.#validUntil = Math.max(this.#validUntil, earliest);
  }

  async #emptyPrevious(signal: AbortSignal): Promise<void> {
    const previous = this.#previous;
    if (previous === undefined) return;

    await abortable(this.#previousWrites, signal);
    await this.#backend.moveKeys(previous.id, this.#current.id, signal);
    this.#previous = undefined;
    this.#extendValidity();

    // A write that timed out may still arrive, and must then fail. Otherwise the lease expires by itself.
    this.#backend.store.leaseRevoke(previous.id).catch(() => undefined);
  }
}
