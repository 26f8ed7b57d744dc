import { randomBytes } from "node:crypto";
import type { Bytes, LeaseId } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { CommandResult, LeaseGrantRequest } from "@flotilla/kv-client/internal";
import { requireFeature } from "../../access/checks.js";
import { LeaseAccess } from "../../access/lease-access.js";
import type { LeaseTime } from "../../lease/types.js";
import type { Backend } from "../backend.js";
import { toKvError } from "../backend.js";
import type { RequestOptions } from "./kv-service.js";

/** A lease's remaining time and keys. */
export interface LeaseLife extends LeaseTime {
  /** Empty unless requested. */
  readonly keys: readonly Bytes[];
}

/** Forwards requests to the leader, which alone tracks lease expiry. Rejects with KvError. */
export interface LeaderPort {
  /** Resolves to the renewed TTL in seconds. Rejects with `lease-not-found`. */
  keepAlive(id: LeaseId, signal?: AbortSignal): Promise<number>;
  timeToLive(id: LeaseId, signal?: AbortSignal): Promise<LeaseTime>;
}

/** Options of a lease request. A forwarded request is not forwarded again. */
export interface LeaseOptions extends RequestOptions {
  readonly forwarded?: boolean;
}

/** etcd's Lease service, free of any RPC library. Every method rejects with KvError. */
export class LeaseService {
  readonly #backend: Backend;
  readonly #leader: LeaderPort;
  readonly #access: LeaseAccess;

  constructor(backend: Backend, leader: LeaderPort) {
    this.#backend = backend;
    this.#leader = leader;
    this.#access = new LeaseAccess(backend);
  }

  /** If `id` is 0n, chooses a positive ID below 2^53, which fits every client's number type. */
  async grant(
    request: LeaseGrantRequest,
    options?: RequestOptions,
  ): Promise<Extract<CommandResult, { type: "lease-grant" }>> {
    this.#backend.checkNotLearner();
    await this.#backend.guard.user(options?.caller, options?.signal);
    const policy = options?.caller?.policy;
    requireFeature(policy, request.id === 0n ? "leases" : "lease-ids");
    const ttl = this.#backend.lessor.grantedTtl(request.ttl, request.exact);
    const id = request.id === 0n ? this.#freeId() : request.id;
    const result = await this.#backend.alarms.ifRoom(0, () =>
      this.#backend.proposeFor({ type: "lease-grant", id, ttl }, options),
    );
    if (policy !== undefined) this.#access.granted(policy, id);
    return result;
  }

  /** Deletes the lease's keys in one revision. */
  async revoke(
    id: LeaseId,
    options?: RequestOptions,
  ): Promise<Extract<CommandResult, { type: "lease-revoke" }>> {
    this.#backend.checkNotLearner();
    await this.#backend.guard.user(options?.caller, options?.signal);
    const policy = options?.caller?.policy;
    if (policy !== undefined) await this.#access.requireOwner(policy, id, options?.signal);
    return await this.#backend.proposeFor({ type: "lease-revoke", id }, options);
  }

  /**
   * Renews a lease once and resolves to its TTL in seconds, or rejects with `lease-not-found`. A
   * quorum confirms leadership first, so that a deposed leader cannot acknowledge a renewal that
   * its successor would not honour. The user needs write access to all the lease's keys.
   */
  async keepAlive(id: LeaseId, options?: LeaseOptions): Promise<number> {
    const policy = options?.caller?.policy;
    if (policy !== undefined) await this.#access.requireHolder(policy, id, options?.signal);

    // The lease must not expire while a slow quorum confirms. A user's rights are known only after that.
    const { guard, lessor } = this.#backend;
    if (!guard.enabled) lessor.postpone(id);

    const arrivedAt = performance.now();
    return await this.#atLeader(
      options,
      async () => {
        lessor.noteDelay(performance.now() - arrivedAt);
        await this.#checkKeys("write", [id], options);
        return await this.#renew(id);
      },
      async () => {
        if (guard.enabled) await this.#backend.readBarrier(options?.signal);
        await this.#checkKeys("write", [id], options);
        return await this.#leader.keepAlive(id, options?.signal);
      },
    );
  }

  /** Never rejects with `lease-not-found`: the TTL of a lease that is not there is −1. */
  async timeToLive(id: LeaseId, keys: boolean, options?: LeaseOptions): Promise<LeaseLife> {
    await this.#backend.guard.user(options?.caller, options?.signal);
    const { grantedTtl, ttl } = await this.#atLeader(
      options,
      () => this.#timeToLive(id),
      () => this.#leader.timeToLive(id, options?.signal),
    );
    return { id, ttl, grantedTtl, keys: keys && ttl >= 0 ? await this.#keys(id, options) : [] };
  }

  /** Lists all lease IDs. The user needs read access to all their keys. */
  async leases(options?: RequestOptions): Promise<readonly LeaseId[]> {
    this.#backend.checkNotLearner();
    await this.#backend.readBarrier(options?.signal);
    const policy = options?.caller?.policy;
    const all = Array.from(this.#backend.store.leaseTtls(), ({ id }) => id);
    const ids = policy === undefined ? all : all.filter((id) => this.#access.isListed(policy, id));
    await this.#checkKeys("read", ids, options);
    return ids;
  }

  async #atLeader<T>(
    options: LeaseOptions | undefined,
    here: () => T | Promise<T>,
    there: () => Promise<T>,
  ): Promise<T> {
    this.#backend.checkNotLearner();
    if (this.#backend.log.isLeader) {
      await this.#backend.readBarrier(options?.signal);
      try {
        return await here();
      } catch (error) {
        if (!KvError.is(error) || error.code !== "not-leader") throw error;
      }
    }
    if (options?.forwarded === true) throw new KvError("not-leader");
    return await there();
  }

  /** Renews a lease on the leader, and clears its checkpoint for future leaders. */
  async #renew(id: LeaseId): Promise<number> {
    const { lessor, log } = this.#backend;
    const ttl = lessor.renew(id);
    const checkpoint = lessor.checkpointOf(id);
    if (checkpoint === 0) return ttl;
    const { term } = log.status();
    const command = { type: "lease-checkpoint", term, leases: [{ id, remaining: 0 }] } as const;
    let result: CommandResult;
    try {
      result = await log.propose(command, { onlyAsLeader: true, term });
    } catch (error) {
      throw toKvError(error);
    }
    if (result.type === "error") throw result.error;
    lessor.checkpointDropped(id, checkpoint);
    return ttl;
  }

  #timeToLive(id: LeaseId): LeaseTime {
    try {
      return this.#backend.lessor.timeToLive(id);
    } catch (error) {
      if (!KvError.is(error) || error.code !== "lease-not-found") throw error;
      return { id, ttl: -1, grantedTtl: 0 };
    }
  }

  /** Returns a lease's keys. The caller needs read access to each. */
  async #keys(id: LeaseId, options: LeaseOptions | undefined): Promise<readonly Bytes[]> {
    const { guard, store } = this.#backend;
    await this.#backend.readBarrier(options?.signal);
    const author = await guard.author(options?.caller, options?.signal);
    const policy = options?.caller?.policy;
    if (policy !== undefined) this.#access.requireReader(policy, id);
    const keys = store.lease(id)?.keys ?? [];
    for (const key of keys) guard.checkRead(author, key);
    return keys;
  }

  /** As in etcd, requires a user with the given access to all keys of these leases. */
  async #checkKeys(
    right: "read" | "write",
    ids: readonly LeaseId[],
    options: RequestOptions | undefined,
  ): Promise<void> {
    const { guard, store } = this.#backend;
    if (!guard.enabled) return;
    const author = await guard.user(options?.caller, options?.signal);
    if (guard.isAdmin(author)) return;
    for (const id of ids) {
      for (const key of store.lease(id)?.keys ?? []) {
        if (right === "read") guard.checkRead(author, key);
        else guard.checkWrite(author, key);
      }
    }
  }

  #freeId(): LeaseId {
    for (;;) {
      const id = BigInt.asUintN(53, randomBytes(8).readBigUInt64BE());
      if (id !== 0n && this.#backend.store.lease(id) === undefined) return id;
    }
  }
}
