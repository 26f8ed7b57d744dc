import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KvError } from "../api/errors.js";
import { TIMER_MS_MAX } from "../api/timer.js";
import type { LeaseId } from "../api/types.js";
import type { CallOptions, KeyValue } from "../client/key-value.js";
import { SESSION_OPTIONS } from "../known-options.js";

/** With three renewals per TTL, two may fail before the lease is at risk. */
const RENEWALS_PER_TTL = 3;
/** Shortest pause between attempts, milliseconds. */
const MIN_PAUSE_MS = 100;

/** Options of {@link openSession}. */
export interface SessionOptions extends CallOptions {
  /** Lease TTL in seconds; 10 by default. The store may raise it. */
  readonly ttl?: number;
}

/**
 * A lease that is kept alive. `lost` aborts before the store can expire the lease, because the TTL
 * is counted from when the last acknowledged renewal was sent. Stop the protected work then. A
 * paused process notices the loss late, so also fence writes with {@link Lock.guard}.
 *
 * @example
 * ```ts
 * await using session = await openSession(kv, { ttl: 10 });
 * await kv.put("services/web/1", "10.0.0.7:8080", { lease: session.lease });
 * session.lost.addEventListener("abort", () => registerAgain());
 * ```
 */
export class Session implements AsyncDisposable {
  /** Keys attached to this lease are deleted when the session ends. */
  readonly lease: LeaseId;
  /**
   * Aborts with KvError `lease-not-found` once the lease is or may be gone. `close` does not abort
   * it.
   */
  readonly lost: AbortSignal;
  readonly #kv: KeyValue;
  readonly #lost = new AbortController();
  readonly #closed = new AbortController();
  #ttlMs: number;
  #deadline: NodeJS.Timeout | undefined;
  #renewal: NodeJS.Timeout | undefined;
  #renewing: Promise<void> = Promise.resolve();

  /** Use {@link openSession}. `sentAt` is the `performance.now()` of the lease request. */
  constructor(kv: KeyValue, lease: LeaseId, ttl: number, sentAt: number) {
    this.#kv = kv;
    this.lease = lease;
    this.lost = this.#lost.signal;
    this.#ttlMs = ttl * 1000;
    const { signal } = this.#closed;
    kv.closing?.addEventListener("abort", () => this.#renewal?.unref(), { once: true, signal });
    this.#renewed(sentAt);
  }

  /** Revokes the lease and deletes its keys. An already lost lease is not an error. */
  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#stop();
    await this.#renewing;
    if (this.lost.aborted) return;
    try {
      await this.#kv.leaseRevoke(this.lease);
    } catch (error) {
      if (!isGone(error)) throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Restarts the TTL from `sentAt`. */
  #renewed(sentAt: number): void {
    clearTimeout(this.#deadline);
    this.#expireAt(sentAt + this.#ttlMs);
    this.#renewAfter(this.#ttlMs / RENEWALS_PER_TTL - (performance.now() - sentAt));
  }

  #expireAt(at: number): void {
    const left = at - performance.now();
    const expire = (): void => {
      if (left > TIMER_MS_MAX) this.#expireAt(at);
      else this.#lose("was not renewed in time");
    };
    this.#deadline = setTimeout(expire, Math.min(left, TIMER_MS_MAX)).unref();
  }

  #renewAfter(ms: number): void {
    if (this.#closed.signal.aborted) return;
    // The timer is not unref'd: an open session keeps the process alive.
    this.#renewal = setTimeout(
      () => {
        this.#renewing = this.#renew();
      },
      Math.min(Math.max(ms, MIN_PAUSE_MS), TIMER_MS_MAX),
    );
  }

  async #renew(): Promise<void> {
    const sentAt = performance.now();
    try {
      const ttl = await this.#kv.leaseKeepAlive(this.lease, { signal: this.#closed.signal });
      if (this.#closed.signal.aborted) return;
      this.#ttlMs = ttl * 1000;
      this.#renewed(sentAt);
    } catch (error) {
      if (isGone(error)) this.#lose("no longer exists");
      else {
        this.#renewAfter(this.#ttlMs / (RENEWALS_PER_TTL * 5));
        // Once the store is closed, let the process exit.
        if (isClosed(error)) this.#renewal?.unref();
      }
    }
  }

  #lose(what: string): void {
    this.#stop();
    this.#lost.abort(new KvError("lease-not-found", `lease ${this.lease.toString(16)} ${what}`));
  }

  #stop(): void {
    this.#closed.abort();
    clearTimeout(this.#deadline);
    clearTimeout(this.#renewal);
  }
}

function isClosed(error: unknown): boolean {
  return KvError.is(error) && (error.code === "cancelled" || error.code === "stopped");
}

function isGone(error: unknown): boolean {
  return KvError.is(error) && error.code === "lease-not-found";
}

/**
 * Grants a lease and keeps it alive until it is closed or lost.
 *
 * @throws KvError if the lease cannot be granted
 *
 * @example
 * ```ts
 * await using session = await openSession(kv, { ttl: 10 });
 * await kv.put("services/web/1", "10.0.0.7:8080", { lease: session.lease });
 * ```
 */
export async function openSession(kv: KeyValue, options: SessionOptions = {}): Promise<Session> {
  warnOfUnknownOptions("openSession", options, SESSION_OPTIONS);
  const { ttl = 10, signal } = options;
  const sentAt = performance.now();
  const granted = await kv.leaseGrant(ttl, signal ? { signal } : {});
  return new Session(kv, granted.id, granted.ttl, sentAt);
}
