import { messageOf, sleep } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import { limited, withLimit } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import type { RegistryKeys } from "../../state/keys.js";
import { decodeRecord, encodeRecord, type MachineRecord } from "../../state/records.js";
import { isThere, putOp, unchanged } from "../../state/writes/registry.js";
import { LeaseTtl } from "../../store/lease-ttl.js";
import type { ResizableLease } from "../../store/resizable-lease.js";
import { ResizableLeases } from "../../store/resizable-leases.js";
import { refuseDuplicate } from "./duplicate-machine.js";

/** The inputs of a TTL that adapts. */
export interface AdaptiveTtl {
  readonly maxSeconds: number;
  /** The leases of the presence's store. */
  readonly leases: ResizableLeases;
  readonly clusterSize: () => number;
}

export interface MachinePresenceOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly record: MachineRecord;
  /** Seconds without a heartbeat until the cluster considers the machine dead. */
  readonly ttlSeconds: number;
  /** Lets the TTL grow with the cluster's size and the delays of heartbeats. Without it, the TTL is fixed. */
  readonly adaptive?: AdaptiveTtl | undefined;
  readonly log: Logger;
  /**
   * Called before each heartbeat. Rejects if this machine no longer receives cluster updates. The
   * machine then counts as partitioned, and others take over its cluster-wide roles.
   */
  readonly follows?: (signal: AbortSignal) => Promise<void>;
  /**
   * Whether this process is the store's only member. A copy of its data directory then has a store
   * of its own, so the record in this one is never that of a running original.
   */
  readonly isOnlyMember?: () => boolean;
}

/**
 * The fields that may change while a machine is registered. Units are moved off a machine that is
 * not schedulable.
 */
export type MachineChanges = Partial<
  Pick<MachineRecord, "schedulable" | "metadata" | "capacity" | "name" | "capabilities" | "disk">
>;

/** Delay after a failed heartbeat or registration, in milliseconds. */
const RETRY_MS = { first: 250, max: 5_000 };
/** The least time that a registration or a change of the TTL gets, in milliseconds. */
const WRITE_MS = 10_000;

/** Registers the machine's record under a lease and keeps that lease alive. */
export class MachinePresence {
  readonly #options: MachinePresenceOptions;
  readonly #abort = new AbortController();
  readonly #listeners = new Set<(lease: bigint) => void>();
  readonly #beatListeners = new Set<() => void>();
  /** The previous process's lease, to which that process's keys are still attached. */
  #predecessor: bigint | undefined;
  #replaced: MachineRecord | undefined;
  readonly #leases: ResizableLeases;
  readonly #ttl: LeaseTtl;
  #lease: ResizableLease | undefined;
  #resizing: Promise<void> | undefined;
  /** The TTL of a record that another process has left under this machine's ID, as far as this one's may grow. */
  #foundTtlSeconds = 0;
  /** The revision of this process's last registration. */
  #registeredAt = 0;
  #lastContactMs = 0;
  #problem: string | undefined;
  #record: MachineRecord;
  /** The record as last stored. If it is stale, it is rewritten with the next heartbeat. */
  #published: MachineRecord | undefined;
  #publishing: Promise<void> | undefined;
  #reject: (error: Error) => void = () => undefined;
  /** Rejects if another live machine has this one's ID. The process must then exit. */
  readonly failed: Promise<never>;
  #running: Promise<void> | undefined;

  constructor(options: MachinePresenceOptions) {
    const { store, ttlSeconds: minSeconds, adaptive } = options;
    const maxSeconds = adaptive?.maxSeconds ?? minSeconds;
    this.#options = options;
    this.#leases = adaptive?.leases ?? new ResizableLeases({ store });
    this.#ttl = new LeaseTtl({ minSeconds, maxSeconds }, () => performance.now());
    this.#record = options.record;
    this.failed = new Promise((_, reject) => {
      this.#reject = reject;
    });
    this.failed.catch(() => undefined);
  }

  /** The lease for all of this machine's keys. Undefined before registration and after expiry. */
  get lease(): bigint | undefined {
    return this.#lease?.id;
  }

  /** The present TTL of the lease, or that of the last one. */
  get ttlSeconds(): number {
    return this.#lease?.ttlSeconds ?? this.#record.ttlSeconds ?? this.#options.ttlSeconds;
  }

  /** The previous process's record, if the first registration has taken one over. */
  get replaced(): MachineRecord | undefined {
    return this.#replaced;
  }

  /** The last error, while the machine is not registered. */
  get problem(): string | undefined {
    return this.#lease === undefined ? this.#problem : undefined;
  }

  /** Milliseconds since the newest heartbeat that the store answered was sent. */
  get silentMs(): number {
    return performance.now() - this.#lastContactMs;
  }

  /** Milliseconds until the lease expires if no further heartbeat succeeds. */
  get validMs(): number {
    return this.#lease?.validMs ?? 0;
  }

  /** Calls `listener` whenever the lease is extended. Returns an unsubscribe function. */
  onBeat(listener: () => void): () => void {
    this.#beatListeners.add(listener);
    return () => this.#beatListeners.delete(listener);
  }

  /** Called with each new lease: after the first registration and after every loss. */
  onRegistered(listener: (lease: bigint) => void): void {
    this.#listeners.add(listener);
  }

  /** Registers; rejects with `duplicate-machine` when another living machine has this ID. */
  async start(signal: AbortSignal): Promise<void> {
    await this.#registerWithRetry(signal);
    this.#running = this.#beat();
  }

  /**
   * Updates the machine's record. If the store is unreachable, this may reject, but the change is
   * still written as soon as possible.
   */
  async update(changes: MachineChanges, signal: AbortSignal): Promise<void> {
    this.#record = { ...this.#record, ...changes };
    await this.#publish(signal);
  }

  /** Replaces the capabilities that start with `prefix`. The next heartbeat publishes a change. */
  advertise(prefix: string, names: readonly string[]): void {
    const { capabilities: current = [] } = this.#record;
    const capabilities = [...current.filter((name) => !name.startsWith(prefix)), ...names].sort();
    if (capabilities.join() !== current.join()) this.#record = { ...this.#record, capabilities };
  }

  async #publish(signal: AbortSignal): Promise<void> {
    const { lease } = this;
    const record = this.#record;
    if (lease === undefined || record === this.#published) return;
    const { store, keys } = this.#options;
    await store.put(keys.machine(record.id), encodeRecord("machine", record), { lease, signal });
    this.#published = record;
  }

  /**
   * Revokes the previous process's lease, which deletes the keys that this process has not
   * rewritten.
   */
  async forgetPredecessor(): Promise<void> {
    const lease = this.#predecessor;
    this.#predecessor = undefined;
    if (lease === undefined) return;
    const signal = AbortSignal.timeout(5_000);
    // If this fails, the lease expires by itself.
    await this.#options.store.leaseRevoke(lease, { signal }).catch(() => undefined);
  }

  /**
   * Keeps the machine registered for `seconds`, so that the next flotillad can take over. `move`
   * must reattach the machine's keys to the lease that it receives. Resolves to the remaining time
   * in milliseconds. Rejects if the cluster has marked the machine as down meanwhile.
   */
  async handOver(seconds: number, move: (lease: bigint) => Promise<void>): Promise<number> {
    this.#abort.abort();
    await Promise.all([this.#running, this.#resizing]);
    const { store, keys } = this.#options;
    const signal = AbortSignal.timeout(Math.ceil(this.validMs));
    const sent = performance.now();
    const { id } = await store.leaseGrant(seconds, { signal });
    await move(id);
    const key = keys.machine(this.#record.id);
    const result = await store.txn(
      {
        compare: [isThere(key)],
        success: [putOp(key, encodeRecord("machine", { ...this.#record, handedOver: true }), id)],
      },
      { signal },
    );
    if (!result.succeeded) throw new NodeError("failed", "the cluster marked this machine as down");
    return seconds * 1_000 - (performance.now() - sent);
  }

  /** Deregisters the machine immediately, for a clean shutdown. */
  async leave(): Promise<void> {
    this.#abort.abort();
    await Promise.all([this.#running, this.#resizing]);
    const lease = this.#lease;
    this.#lease = undefined;
    await this.forgetPredecessor();
    await lease?.revoke(AbortSignal.timeout(2_000));
  }

  /** Records that the store acknowledged a request sent at time `sent`. */
  #contact(sent: number): void {
    this.#lastContactMs = sent;
    for (const listener of this.#beatListeners) listener();
  }

  get #hasGrown(): boolean {
    return this.ttlSeconds > this.#options.ttlSeconds;
  }

  /** Frequent heartbeats leave more of a configured TTL for an election. One that has grown saves work instead. */
  get #intervalMs(): number {
    const ttlMs = this.ttlSeconds * 1_000;
    return this.#hasGrown ? ttlMs / 4 : Math.min(ttlMs / 4, Math.max(1_000, ttlMs / 10));
  }

  get #writeMs(): number {
    return Math.max(WRITE_MS, this.ttlSeconds * 1_000);
  }

  async #beat(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      // The lease counts from when the last heartbeat was sent, so a slow answer shortens the pause.
      const pauseMs = Math.max(RETRY_MS.first, Math.round(this.#intervalMs - this.silentMs));
      const dueAt = performance.now() + pauseMs;
      await sleep(pauseMs, signal);

      const retry = new RetryDelay(RETRY_MS);
      while (!signal.aborted && !(await this.#tryBeat(dueAt, signal))) {
        await sleep(retry.next(this.#intervalMs / 2), signal);
      }
    }
  }

  /** Renews the lease, or registers again if it has expired. Returns whether that succeeded. */
  async #tryBeat(dueAt: number, signal: AbortSignal): Promise<boolean> {
    const lease = this.#lease;
    try {
      if (lease === undefined) {
        this.#measure(dueAt);
        await this.#register(signal, "again");
        return true;
      }

      await withLimit(signal, this.ttlSeconds * 1_000, async (attempt) => {
        await this.#options.follows?.(attempt);
        const sent = performance.now();
        // Each further member that is tried gets the same work.
        const patience = { attemptMs: this.#intervalMs / 2, timeoutMs: this.ttlSeconds * 1_000 };
        await lease.renew({ signal: attempt, ...(this.#hasGrown && patience) });
        this.#contact(sent);
      });

      // Writes are not awaited, so that they cannot delay the next heartbeat.
      this.#measure(dueAt);
      this.#startResize(lease, signal);
      this.#startPublish(signal);
      return true;
    } catch (error) {
      if (!signal.aborted) this.#beatFailed(error);
      return false;
    }
  }

  #beatFailed(error: unknown): void {
    const { log } = this.#options;
    this.#problem = messageOf(error);
    if (NodeError.is(error) && error.code === "duplicate-machine") {
      this.#reject(error);
      this.#abort.abort();
    } else if (codeOf(error) === "lease-not-found") {
      log.warn("machine lease expired; registering again");
      this.#lease?.abandon();
      this.#lease = undefined;
    } else {
      log.warn({ reason: messageOf(error) }, "the store did not answer a heartbeat");
    }
  }

  /** A heartbeat's delay includes the time in which this process did not get to send it. */
  #measure(dueAt: number): void {
    this.#ttl.noteDelay(performance.now() - dueAt, this.ttlSeconds);
    this.#ttl.noteSize(this.#options.adaptive?.clusterSize() ?? 0);
  }

  #startResize(lease: ResizableLease, signal: AbortSignal): void {
    const { log } = this.#options;
    const ttlSeconds = this.#ttl.wantedSeconds(this.#record.ttlSeconds);
    const task = backgroundTask(log, "change the machine's TTL");
    if (this.#resizing !== undefined) return;
    if (lease.isSettledAt(ttlSeconds)) {
      task.succeeded();
      return;
    }

    const onSwitch = (): void => {
      if (lease !== this.#lease) return;
      this.#record = { ...this.#record, ttlSeconds };
      this.#startPublish(signal);
    };
    const resize = async (attempt: AbortSignal): Promise<void> => {
      await lease.resize(ttlSeconds, attempt, onSwitch);
      if (lease.isSettledAt(ttlSeconds)) log.info({ ttlSeconds }, "the machine's TTL has changed");
      this.#contact(this.#lastContactMs);
    };

    this.#resizing = task.watch(withLimit(signal, this.#writeMs, resize)).finally(() => {
      this.#resizing = undefined;
    });
  }

  #startPublish(signal: AbortSignal): void {
    const { log } = this.#options;
    const task = backgroundTask(log, "update the machine record");
    if (this.#record === this.#published) {
      task.succeeded();
      return;
    }

    this.#publishing ??= task
      .watch(this.#publish(limited(signal, this.ttlSeconds * 1_000)))
      .finally(() => {
        this.#publishing = undefined;
      });
  }

  /**
   * Retries while the store is unavailable. A duplicate ID is retried for two TTLs, then rejected.
   */
  async #registerWithRetry(signal: AbortSignal): Promise<void> {
    const { ttlSeconds, log } = this.#options;
    const began = performance.now();
    const retry = new RetryDelay(RETRY_MS);
    for (;;) {
      try {
        return await this.#register(signal, "first");
      } catch (error) {
        signal.throwIfAborted();
        this.#problem = messageOf(error);

        const waitedMs = performance.now() - began;
        const isDuplicate = NodeError.is(error) && error.code === "duplicate-machine";
        if (isDuplicate && waitedMs > Math.max(ttlSeconds, this.#foundTtlSeconds) * 2_000)
          throw error;
        if (codeOf(error) === "lease-not-found") this.#measure(began);

        log.warn({ reason: messageOf(error) }, "cannot register the machine; retrying");
        await sleep(retry.next(this.#intervalMs / 2), signal);
      }
    }
  }

  async #register(signal: AbortSignal, which: "first" | "again"): Promise<void> {
    const { store, keys, adaptive, isOnlyMember, log } = this.#options;
    const machine = this.#record.id;
    const isFirst = which === "first";
    const attempt = limited(signal, this.#writeMs);

    const known = await store.get(keys.machine(machine), { signal: attempt });
    const other = known === null ? undefined : decodeRecord("machine", known.value);
    if (known !== null && other !== undefined) {
      this.#foundTtlSeconds = Math.min(other.ttlSeconds ?? 0, adaptive?.maxSeconds ?? 0);
      refuseDuplicate(other, this.#record, {
        isFirst,
        isRestored: known.modRevision < this.#registeredAt,
        isStoreShared: isOnlyMember?.() !== true,
      });
      // The helper may still have a deadline from that lease.
      this.#ttl.require(this.#foundTtlSeconds);
    }

    if (isFirst && adaptive !== undefined) {
      // The view is still empty.
      const all = { prefix: true, countOnly: true, serializable: true, signal: attempt };
      this.#ttl.noteSize((await store.range(keys.machine(""), all)).count + Number(known === null));
    }

    const sent = performance.now();
    const lease = await this.#writeRecord(known?.modRevision ?? 0, attempt);
    if (known !== null && known.lease !== 0n) this.#predecessor = known.lease;
    // On the first time, this process has yet to adopt its units.
    if (isFirst) this.#replaced = other;
    else await this.forgetPredecessor();

    this.#lease = lease;
    this.#contact(sent);
    log.info({ machine, ttlSeconds: lease.ttlSeconds }, "registered");
    for (const listener of this.#listeners) listener(lease.id);
  }

  /** Stores the record under a new lease, unless its key has changed since `modRevision`. */
  async #writeRecord(modRevision: number, signal: AbortSignal): Promise<ResizableLease> {
    const { store, keys } = this.#options;
    const lease = await this.#leases.grant(this.#ttl.wantedSeconds(), signal);
    const record = { ...this.#record, ttlSeconds: lease.ttlSeconds };
    const key = keys.machine(record.id);
    this.#record = record;

    try {
      const compare = [unchanged(key, modRevision)];
      const success = [putOp(key, encodeRecord("machine", record), lease.id)];
      const result = await store.txn({ compare, success }, { signal });
      if (!result.succeeded) {
        await lease.revoke(signal);
        throw new NodeError(
          "failed",
          `the record of machine ${record.id} was changed concurrently`,
        );
      }

      this.#published = record;
      this.#registeredAt = result.revision;
      return lease;
    } catch (error) {
      lease.abandon();
      throw error;
    }
  }
}

function codeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}
