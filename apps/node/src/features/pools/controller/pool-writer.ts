import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import type { JoinTokenRecord } from "../../../pki/join-token.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { joinTokenKey } from "../../../state/membership/member-table.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../../state/writes/registry.js";
import { referenceOf, usesOf, valueId, valueKey } from "../../secrets/index.js";
import type { ObservedMachine } from "../observe.js";
import type { Pool, PoolMachine, PoolStatus } from "../record-helpers.js";
import type { Transition } from "./pool-state.js";

/** The parts of the daemon that a {@link PoolWriter} uses. */
export interface PoolWriterOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** A write of one of these can make a machine one that must never be deleted. */
const PROTECTING = [
  "member",
  "volume",
  "volumeCopy",
  "volumeMove",
  "volumeSnapshots",
  "writtenUpload",
  "sticky",
  "claimFence",
] as const;

/**
 * Writes one pool's decisions. Each is one transaction, which fails if another engine leads, or if
 * the records behind the decision have changed. Call a method in the turn in which the view was read.
 */
export class PoolWriter {
  readonly #options: PoolWriterOptions;
  readonly #pool: string;
  readonly #leadership: number;

  constructor(options: PoolWriterOptions, pool: string, leadership: number) {
    this.#options = options;
    this.#pool = pool;
    this.#leadership = leadership;
  }

  /** Records the intent to create a server, together with its join token. */
  request(name: string, record: PoolMachine, token: JoinTokenRecord): Promise<boolean> {
    const key = joinTokenKey(this.#options.keys, record.token);
    const writes = [this.#put("poolMachine", name, record), putOp(key, JSON.stringify(token))];
    return this.#commit(writes, [unchanged(key, 0)]);
  }

  /** Stores the outcome of a provider's call. Does nothing if the record is gone. */
  async update(name: string, change: Partial<PoolMachine>): Promise<boolean> {
    const record = this.#options.view.records.poolMachine.get(name)?.value;
    if (record === undefined) return false;
    return await this.#commit([this.#put("poolMachine", name, { ...record, ...change })]);
  }

  /** Changes a machine's state, and with it the machine's availability, membership and token. */
  transition(step: Transition, now: number): Promise<boolean> {
    const { keys, view } = this.#options;
    const { machine, to, reason, server, surplus, status } = step;
    const { surplus: _, ...record } = machine.record;
    const next: PoolMachine = {
      ...record,
      ...(server !== undefined && { server }),
      ...(to === "draining" && surplus && { surplus }),
      state: to,
      reason,
      since: now,
    };
    const writes = [this.#put("poolMachine", machine.name, next)];
    if (status !== undefined) writes.push(this.#put("poolStatus", this.#pool, status));
    if (to !== "joining") writes.push(deleteOp(joinTokenKey(keys, record.token)));
    const member = view.records.member.get(machine.id ?? "")?.value;
    if (to === "deleting" && machine.id !== undefined && member !== undefined) {
      writes.push(this.#put("member", machine.id, { ...member, removed: true, removedAt: now }));
    }
    const guards = to === "joining" ? [] : PROTECTING.map((kind) => this.#noneWritten(kind));
    // A unit that was just placed there may be one that must not be interrupted.
    if (to === "draining" && !surplus) guards.push(this.#noneWritten("schedule"));
    const availability = this.#availability(machine, to);
    return this.#commit([...writes, ...availability.writes], [...guards, ...availability.guards]);
  }

  /** Deletes a machine's record and token. A machine that is still a member becomes active again. */
  forget(machine: ObservedMachine, now: number): Promise<boolean> {
    const { keys, view } = this.#options;
    const { name, record, id = "" } = machine;
    const { writes, guards } = this.#availability(machine, "ready");
    writes.push(deleteOp(keys.of("poolMachine", name)), deleteOp(joinTokenKey(keys, record.token)));
    const member = view.records.member.get(id)?.value;
    // A join that had passed the token check may have been written after the token was revoked.
    if (record.state === "deleting" && member !== undefined && !member.removed) {
      writes.push(this.#put("member", id, { ...member, removed: true, removedAt: now }));
    }
    return this.#commit(writes, [...guards, this.#noneWritten("member")]);
  }

  /** Undoes a request that the provider has refused. */
  refuse(name: string, token: string, status: PoolStatus): Promise<boolean> {
    const { keys } = this.#options;
    return this.#commit([
      deleteOp(keys.of("poolMachine", name)),
      deleteOp(joinTokenKey(keys, token)),
      this.#put("poolStatus", this.#pool, status),
    ]);
  }

  setStatus(status: PoolStatus): Promise<boolean> {
    return this.#commit([this.#put("poolStatus", this.#pool, status)]);
  }

  /** Deletes the pool, and its secret unless a unit uses that too. */
  removePool({ secret }: Pool): Promise<boolean> {
    const { keys, view } = this.#options;
    const writes = [keys.of("pool", this.#pool), keys.of("poolStatus", this.#pool)].map(deleteOp);
    const reference = referenceOf("secret", secret ?? "");
    if (secret !== undefined && !usesOf(view).has(reference)) {
      const { key, rangeEnd } = noneUnder(valueKey(keys, valueId(reference, "")));
      const request = { key, ...(rangeEnd && { rangeEnd }) };
      writes.push(deleteOp(keys.of("secret", secret)), { type: "delete", request });
    }
    return this.#commit(writes);
  }

  /** Returns the change of a machine's override that goes with a transition. */
  #availability(
    { id, record }: ObservedMachine,
    to: Transition["to"],
  ): { writes: RequestOp[]; guards: Compare[] } {
    const { keys, view } = this.#options;
    const isKept = to === "ready" && (record.state === "draining" || record.state === "stopping");
    if (id === undefined || !(isKept || to === "draining" || to === "stopping")) {
      return { writes: [], guards: [] };
    }
    const known = view.overrides.get(id);
    const { schedulable: _, ...override } = known?.value ?? { metadata: {} };
    // An operator who has cordoned the machine meanwhile keeps it that way.
    const kept = override.availability === "cordoned" ? "cordoned" : "active";
    const next: Records["override"] = {
      ...override,
      availability: isKept ? kept : "draining",
      atOnce: 1,
      ...(to === "stopping" && { schedulable: false }),
    };
    return {
      writes: [this.#put("override", id, next)],
      guards: [unchanged(keys.override(id), known?.modRevision ?? 0)],
    };
  }

  #put<K extends keyof Records>(kind: K, name: string, record: Records[K]): RequestOp {
    return putOp(this.#options.keys.of(kind, name), encodeRecord(kind, record));
  }

  /** Holds if no record of this kind was written after the view's revision. */
  #noneWritten(kind: keyof Records): Compare {
    const { keys, view } = this.#options;
    const revision = view.revision + 1;
    return { ...noneUnder(keys.of(kind, "")), target: "mod", result: "less", revision };
  }

  async #commit(success: RequestOp[], guards: readonly Compare[] = []): Promise<boolean> {
    const { keys, view } = this.#options;
    const compare = [
      unchanged(keys.of("pool", this.#pool), view.records.pool.get(this.#pool)?.modRevision ?? -1),
      // This covers all pools, so that two of them cannot each add a machine for the same unit.
      this.#noneWritten("poolMachine"),
      ...guards,
    ];
    return (await commit(this.#options, this.#leadership, { compare, success })).succeeded;
  }
}
