import { messageOf, sleep } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { RetryDelay } from "../../retry-delay.js";
import { decodeRecord, encodeRecord, type MachineRecord } from "../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";
import type { ResizableLease } from "../../store/resizable-lease.js";
import { ResizableLeases } from "../../store/resizable-leases.js";
import { isDuplicate, refuseDuplicate } from "./duplicate-machine.js";
import { findRecord } from "./find-record.js";
import type { LeaseSizing, LeaseSizingOptions } from "./lease-sizing.js";
import { isLeaseLost, type MachineLease, RETRY_MS } from "./machine-lease.js";
import type { OwnRecord, OwnRecordOptions } from "./own-record.js";

/** The settings of {@link Registration}. */
export interface RegistrationOptions extends OwnRecordOptions, LeaseSizingOptions {
  /**
   * Whether this process is the store's only member. A copy of its data directory then has a store
   * of its own, so the record in this one is never that of a running original.
   */
  readonly isOnlyMember?: () => boolean;
  /** Whether the view has reached this revision, and lacks this process's record. */
  readonly isMarkedDown?: ((sinceRevision: number) => boolean) | undefined;
}

/** The state that a registration and the heartbeats share. */
export interface PresenceParts {
  readonly record: OwnRecord;
  readonly lease: MachineLease;
  readonly sizing: LeaseSizing;
}

/** Stores the machine's record under a new lease, and takes it over from the previous process. */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #parts: PresenceParts;
  readonly #leases: ResizableLeases;
  readonly #listeners = new Set<(lease: bigint) => void>();
  /** The previous process's lease, to which that process's keys are still attached. */
  #predecessor: bigint | undefined;
  /** The TTL of a record that another process has left under this machine's ID, as far as this one's may grow. */
  #foundTtlSeconds = 0;
  /** The revision of this process's last registration. */
  #registeredAt = 0;
  /** The machine was marked as down, and the listeners have not been called since. */
  #mustReturn = false;
  #returning: Promise<void> | undefined;

  constructor(options: RegistrationOptions, parts: PresenceParts) {
    this.#options = options;
    this.#parts = parts;
    this.#leases = options.adaptive?.leases ?? new ResizableLeases({ store: options.store });
  }

  /** Calls `listener` with each new lease. */
  onRegistered(listener: (lease: bigint) => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Registers for the first time, and retries while the store is unavailable. A duplicate ID is
   * retried for two TTLs, then rejected.
   */
  async registerFirst(signal: AbortSignal): Promise<void> {
    const { ttlSeconds, log } = this.#options;
    const { lease, sizing } = this.#parts;
    const began = performance.now();
    const retry = new RetryDelay(RETRY_MS);
    for (;;) {
      try {
        return await this.#register(signal, "first");
      } catch (error) {
        signal.throwIfAborted();
        lease.problem = messageOf(error);

        const waitedMs = performance.now() - began;
        const duplicateWaitMs = Math.max(ttlSeconds, this.#foundTtlSeconds) * 2_000;
        if (isDuplicate(error) && waitedMs > duplicateWaitMs) throw error;
        if (isLeaseLost(error)) sizing.measure({ at: began, ttlSeconds: lease.ttlSeconds });

        log.warn({ reason: messageOf(error) }, "cannot register the machine; retrying");
        await sleep(retry.next(lease.attemptMs), signal);
      }
    }
  }

  /** Makes one attempt to register after the lease has expired. */
  registerAgain(signal: AbortSignal): Promise<void> {
    return this.#register(signal, "again");
  }

  /** The work of {@link startReturn} that is in progress. It never rejects. */
  get returning(): Promise<void> | undefined {
    return this.#returning;
  }

  /**
   * Registers again in the background if probes have marked the machine as down while its lease lasted. It
   * keeps that lease, which still holds the states of its fenced units.
   */
  startReturn(lease: ResizableLease, signal: AbortSignal): void {
    const { adaptive, isMarkedDown, log } = this.#options;
    // Probes never cut a fixed TTL short, and its writers could not use a renamed lease.
    if (adaptive === undefined) return;

    this.#mustReturn ||= isMarkedDown?.(this.#registeredAt) === true;
    if (!this.#mustReturn || this.#returning !== undefined) return;
    const attempt = this.#return(lease, limited(signal, this.#parts.lease.writeMs));
    this.#returning = backgroundTask(log, "register the machine again")
      .watch(attempt)
      .finally(() => {
        this.#returning = undefined;
      });
  }

  /** Revokes the previous process's lease, if it had one. */
  async forgetPredecessor(): Promise<void> {
    const lease = this.#predecessor;
    this.#predecessor = undefined;
    if (lease === undefined) return;
    const signal = AbortSignal.timeout(5_000);
    // If this fails, the lease expires by itself.
    await this.#options.store.leaseRevoke(lease, { signal }).catch(() => undefined);
  }

  async #register(signal: AbortSignal, which: "first" | "again"): Promise<void> {
    const { store, keys, adaptive, isOnlyMember, log } = this.#options;
    const { record, lease, sizing } = this.#parts;
    const machine = record.value.id;
    const isFirst = which === "first";
    const attempt = limited(signal, lease.writeMs);

    const { known, isRegistered } = await findRecord(store, keys, machine, attempt);
    const other = known && decodeRecord("machine", known.value);
    if (known !== undefined && other !== undefined) {
      this.#foundTtlSeconds = Math.min(other.ttlSeconds ?? 0, adaptive?.maxSeconds ?? 0);
      refuseDuplicate(other, record.value, {
        isFirst,
        isRestored: known.modRevision < this.#registeredAt,
        isStoreShared: isOnlyMember?.() !== true,
      });
      // The helper may still have a deadline from that lease.
      sizing.ttl.require(this.#foundTtlSeconds);
    }

    if (isFirst && adaptive !== undefined) {
      // The view is still empty.
      const all = { prefix: true, countOnly: true, serializable: true, signal: attempt };
      const { count } = await store.range(keys.machine(""), all);
      sizing.ttl.noteSize(count + Number(!isRegistered));
    }

    const sent = performance.now();
    // The time limit grows with each granted TTL, so slow reads must leave time for the grant.
    const modRevision = isRegistered ? (known?.modRevision ?? 0) : 0;
    const granted = await this.#writeRecord(modRevision, limited(signal, lease.writeMs));
    if (known !== undefined && known.lease !== 0n) this.#predecessor = known.lease;
    // On the first time, this process has yet to adopt its units.
    if (!isFirst) await this.forgetPredecessor();

    lease.current = granted;
    lease.noteContact(sent);
    log.info({ machine, ttlSeconds: granted.ttlSeconds }, "registered");
    this.#announce(granted);
  }

  #announce(lease: ResizableLease): void {
    this.#mustReturn = false;
    for (const listener of this.#listeners) listener(lease.id);
  }

  async #return(held: ResizableLease, signal: AbortSignal): Promise<void> {
    const { store, keys, log } = this.#options;
    const { record, lease } = this.#parts;
    const known = await store.get(keys.machine(record.value.id), { signal });
    const other = known === null ? undefined : decodeRecord("machine", known.value);
    if (other !== undefined && other.bootId !== record.value.bootId) {
      // A copy has taken this machine's place. The next heartbeat refuses it, as after any loss of the lease.
      held.abandon();
      if (lease.current === held) lease.current = undefined;
      return;
    }

    // The record exists if the answer to an earlier attempt was lost.
    const unmark = deleteOp(keys.of("markedDown", record.value.id));
    await this.#putRecord(record.value, held, known?.modRevision ?? 0, signal, [unmark]);
    if (lease.current !== held) return;
    held.rename();
    log.warn("the cluster had marked this machine as down; registered again");
    this.#announce(held);
  }

  /** Stores the record under a new lease, unless its key has changed since `modRevision`. */
  async #writeRecord(modRevision: number, signal: AbortSignal): Promise<ResizableLease> {
    const { record: own, sizing } = this.#parts;
    const ttlSeconds = sizing.ttl.choose(own.value.ttlSeconds ?? 0);
    const lease = await this.#leases.grant(ttlSeconds, signal);
    try {
      await this.#putRecord(own.change({ ttlSeconds }), lease, modRevision, signal);
      return lease;
    } catch (error) {
      if (NodeError.is(error)) await lease.revoke(signal);
      else lease.abandon();
      throw error;
    }
  }

  /** Rejects with a NodeError if the key has changed since `modRevision`. */
  async #putRecord(
    record: MachineRecord,
    lease: ResizableLease,
    modRevision: number,
    signal: AbortSignal,
    otherWrites: readonly RequestOp[] = [],
  ): Promise<void> {
    const { store, keys } = this.#options;
    const key = keys.machine(record.id);
    const compare = [unchanged(key, modRevision)];
    const success = [putOp(key, encodeRecord("machine", record), lease.id), ...otherWrites];
    const result = await store.txn({ compare, success }, { signal });
    if (!result.succeeded) {
      throw new NodeError("failed", `the record of machine ${record.id} was changed concurrently`);
    }

    this.#parts.record.notePublished(record);
    this.#registeredAt = result.revision;
  }
}
