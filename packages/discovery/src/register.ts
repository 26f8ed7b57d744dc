import { messageOf } from "@flotilla/internal";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { DiscoveryError } from "./errors.js";
import type { KeyValue } from "./key-value.js";
import { instanceKey } from "./keys.js";
import { REGISTER_OPTIONS } from "./known-options.js";
import type { ServiceConfig } from "./record.js";
import { DEFAULT_TTL_SECONDS, type RegisterOptions, recordOf } from "./register-options.js";
import { Backoff } from "./store/backoff.js";
import { checkStore } from "./store/check-store.js";
import { codeOf, withDeadline, withTimeout } from "./store/deadline.js";
import { KeyWatch } from "./store/key-watch.js";

const CALL_TIMEOUT_MS = 5_000;

/** An endpoint that stays in the store until it is deregistered. */
export interface Registration extends AsyncDisposable {
  readonly key: string;
  /** True if the endpoint is in the store, as far as this process knows. */
  readonly registered: boolean;
  /** Why the endpoint is not registered, or why the last renewal failed. Otherwise undefined. */
  readonly problem: DiscoveryError | undefined;
  /** Resolves once the endpoint is registered. Rejects if it is deregistered first. */
  ready(): Promise<void>;
  /**
   * Replaces the published configuration. Resolves once it is stored, or at once while the endpoint
   * is not registered. After "store-unavailable" it is stored with a later renewal.
   */
  setConfig(config: ServiceConfig): Promise<void>;
  /**
   * Removes the endpoint by revoking its lease. Never rejects. If the store is unavailable, it
   * waits up to 5 s and leaves the lease to expire.
   */
  deregister(): Promise<void>;
}

/**
 * Publishes an endpoint under its own lease and keeps it registered. A lost lease or a deleted key is
 * replaced, and failed requests are retried with a backoff of 0.1 to 5 s. Of two registrations with
 * the same ID, the newer is published, and the older returns when that one ends. Resolves after the
 * first attempt, even if it failed: check `registered` and `problem`, or await `ready()`.
 *
 * @throws DiscoveryError "invalid-argument", before anything is written.
 * @example
 * ```ts
 * await using web = await register(store, { service: "web", id: "n1", host: "10.0.0.1", port: 80 });
 * ```
 */
export async function register(store: KeyValue, options: RegisterOptions): Promise<Registration> {
  warnOfUnknownOptions("register", options, REGISTER_OPTIONS);
  checkStore(store);
  const registration = new LeasedRegistration(store, options);
  await registration.firstTry;
  return registration;
}

class LeasedRegistration implements Registration {
  readonly key: string;
  readonly firstTry: Promise<void>;
  readonly #store: KeyValue;
  readonly #options: RegisterOptions;
  #value: string;
  /** The value that the store has confirmed last. */
  #stored: string | undefined;
  #writing: Promise<unknown> = Promise.resolve();
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;
  readonly #waiters = new Set<{ resolve: () => void; reject: (error: Error) => void }>();
  readonly #onAbort = (): void => void this.deregister();
  #firstTried: () => void = () => {};
  #lease: bigint | undefined;
  /** Set from a successful write until the key or the lease is lost. */
  #watch: KeyWatch | undefined;
  #registered = false;
  #problem: DiscoveryError | undefined;
  /** When the lease expires unless it is renewed, on the clock of `performance.now()`. */
  #expiresAt = 0;
  #beatMs = 0;
  #deregistering: Promise<void> | undefined;

  constructor(store: KeyValue, options: RegisterOptions) {
    this.#store = store;
    this.#options = options;
    this.#value = recordOf(options);
    this.key = instanceKey(options.service, options.id, options.domain);
    this.firstTry = new Promise((resolve) => {
      this.#firstTried = resolve;
    });
    this.#done = this.#run();
    options.signal?.addEventListener("abort", this.#onAbort, { once: true });
    if (options.signal?.aborted === true) this.#onAbort();
  }

  get registered(): boolean {
    return this.#registered;
  }

  get problem(): DiscoveryError | undefined {
    return this.#problem;
  }

  ready(): Promise<void> {
    if (this.#registered) return Promise.resolve();
    if (this.#stop.signal.aborted) return Promise.reject(deregisteredError(this.key));
    return new Promise((resolve, reject) => this.#waiters.add({ resolve, reject }));
  }

  async setConfig(config: ServiceConfig): Promise<void> {
    this.#value = recordOf({ ...this.#options, config });
    if (this.#registered) await this.#write(this.#lease!);
  }

  deregister(): Promise<void> {
    this.#deregistering ??= this.#end();
    return this.#deregistering;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    const backoff = new Backoff((this.#options.ttlSeconds ?? DEFAULT_TTL_SECONDS) * 1_000);
    while (!signal.aborted) {
      try {
        await this.#check();
        if (this.#watch) await this.#renew();
        else this.#watch = await this.#publish();
        if (signal.aborted) break;
        this.#noteOwner(this.#watch.lease);
        backoff.reset();
        this.#firstTried();
        await this.#watch.wait(this.#beatMs);
      } catch (error) {
        this.#firstTried();
        if (signal.aborted) break;
        this.#recordFailure(error);
        await backoff.wait(signal);
      }
    }
    this.#watch?.stop();
    this.#firstTried();
  }

  async #publish(): Promise<KeyWatch> {
    const { ttlSeconds = DEFAULT_TTL_SECONDS } = this.#options;
    // Reuse an unexpired lease after a failed put, because the put may have taken effect.
    if (this.#lease === undefined || performance.now() >= this.#expiresAt) {
      const started = performance.now();
      const { id, ttl } = await this.#call((signal) =>
        this.#store.leaseGrant(ttlSeconds, { signal }),
      );
      this.#lease = id;
      this.#expiresAt = started + ttl * 1_000;
      this.#beatMs = (ttl * 1_000) / 3;
    }
    const lease = this.#lease;
    try {
      await this.#write(lease);
    } catch (error) {
      if (causeCode(error) === "lease-not-found") this.#lease = undefined;
      throw error;
    }
    return new KeyWatch(this.#store, this.key, lease);
  }

  /** Reports whether the key is this registration's, given the lease that it has in the store. */
  #noteOwner(lease: bigint | undefined): void {
    if (lease === undefined) throw lost(this.key, "its key was deleted");
    if (lease !== this.#lease) {
      // Writing the key again would make two processes take it from each other forever.
      this.#problem = replaced(this.key);
      this.#reportLoss(this.#problem);
      return;
    }
    this.#problem = undefined;
    if (this.#registered) return;
    this.#registered = true;
    this.#notify(() => this.#options.onRegistered?.());
    for (const { resolve } of this.#waiters) resolve();
    this.#waiters.clear();
  }

  async #renew(): Promise<void> {
    const started = performance.now();
    const lease = this.#lease!;
    const remaining = await this.#call((signal) => this.#store.leaseKeepAlive(lease, { signal }));
    if (remaining <= 0) throw lost(this.key, "its lease expired or was revoked");
    this.#expiresAt = started + remaining * 1_000;
    if (this.#watch?.lease === lease && this.#stored !== this.#value) await this.#write(lease);
  }

  /** Writes go one at a time, so that an older value never replaces a newer one. */
  #write(lease: bigint): Promise<void> {
    const written = this.#writing.then(async () => {
      const value = this.#value;
      this.#stored = undefined;
      await this.#call((signal) => this.#store.put(this.key, value, { lease, signal }));
      this.#stored = value;
    });
    this.#writing = written.catch(() => undefined);
    return written;
  }

  async #check(): Promise<void> {
    const { check, ttlSeconds = DEFAULT_TTL_SECONDS } = this.#options;
    if (check === undefined) return;
    try {
      const result = await withTimeout((ttlSeconds * 1_000) / 3, this.#stop.signal, check);
      if (result === false) throw new Error("it returned false");
    } catch (error) {
      const { signal } = this.#stop;
      if (this.#watch && !signal.aborted) {
        const lease = this.#lease!;
        await this.#call((each) => this.#store.leaseRevoke(lease, { signal: each }));
      }
      const what = `The registration ${this.key} is waiting for its health check to pass: ${messageOf(error)}.`;
      throw new DiscoveryError("unhealthy", what, { cause: error });
    }
  }

  /** Records a failed attempt, and reports the registration as lost if the endpoint is gone. */
  #recordFailure(error: unknown): void {
    this.#problem = DiscoveryError.is(error) ? error : undefined;
    if (!this.#watch) return;
    if (DiscoveryError.is(error) && error.code !== "store-unavailable") this.#forget(error);
    else if (causeCode(error) === "lease-not-found") {
      this.#forget(lost(this.key, "its lease no longer exists", error));
    } else if (performance.now() >= this.#expiresAt) {
      this.#forget(lost(this.key, "its lease could not be renewed in time", error));
    }
  }

  #forget(reason: DiscoveryError): void {
    this.#watch?.stop();
    this.#watch = undefined;
    this.#lease = undefined;
    this.#reportLoss(reason);
  }

  #reportLoss(reason: DiscoveryError): void {
    if (!this.#registered) return;
    this.#registered = false;
    this.#notify(() => this.#options.onLost?.(reason));
  }

  async #end(): Promise<void> {
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    this.#stop.abort();
    this.#watch?.stop();
    await this.#done;
    this.#registered = false;
    for (const { reject } of this.#waiters) reject(deregisteredError(this.key));
    this.#waiters.clear();
    const lease = this.#lease;
    if (lease === undefined) return;
    try {
      await withDeadline(CALL_TIMEOUT_MS, undefined, (signal) =>
        this.#store.leaseRevoke(lease, { signal }),
      );
    } catch {
      // The store is unavailable or the lease is gone. Either way, the key expires with the lease.
    }
  }

  #call<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withDeadline(CALL_TIMEOUT_MS, this.#stop.signal, call);
  }

  /** Calls a listener and ignores its exceptions, so that they cannot stop the heartbeat. */
  #notify(listener: () => void): void {
    try {
      listener();
    } catch {
      // Documented on the options.
    }
  }
}

function lost(key: string, why: string, cause?: unknown): DiscoveryError {
  return new DiscoveryError("lease-lost", `The registration ${key} was lost: ${why}.`, { cause });
}

function replaced(key: string): DiscoveryError {
  const what = `The registration ${key} was replaced by another with the same ID`;
  return new DiscoveryError("replaced", `${what}. It returns when the other ends.`);
}

function deregisteredError(key: string): DiscoveryError {
  return new DiscoveryError("lease-lost", `The registration ${key} was closed.`);
}

function causeCode(error: unknown): unknown {
  return codeOf(error instanceof Error ? error.cause : undefined);
}
