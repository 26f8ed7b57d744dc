import { KvError } from "@flotilla/kv-client";
import { ALARM_NAMES } from "../../alarms/alarm-state.js";
import type { Backend } from "../backend.js";
import { toKvError } from "../backend.js";
import { publicId } from "../member-record.js";

/** The error that status and health report while the log disk is full. */
export const DISK_FULL = "the log disk is full";

/** The status that a member reports. */
export interface MemberStatus {
  readonly version: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** 0n while no leader is known. */
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly learner: boolean;
  readonly errors: readonly string[];
}

/** etcd's Maintenance service, free of any RPC library. Methods throw or reject with KvError. */
export class MaintenanceService {
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Returns this member's local status. It does not require a leader. */
  status(): MemberStatus {
    const { store, log, learner, version } = this.#backend;
    const status = log.status();
    const errors: string[] = [];
    if (status.leader === 0) errors.push(new KvError("no-leader").message);
    for (const { member, type } of store.alarms.list()) {
      errors.push(`memberID:${member} alarm:${ALARM_NAMES[type]} `);
    }
    if (status.diskFull === true) errors.push(DISK_FULL);
    return {
      version,
      dbSize: store.dbSize,
      dbSizeInUse: store.dbSizeInUse,
      leader: publicId(status.leader),
      raftIndex: status.commit,
      raftTerm: status.term,
      raftAppliedIndex: status.applied,
      learner,
      errors,
    };
  }

  /** Defragments this member's memory while it keeps serving. Resolves when that is done. */
  defragment(): Promise<void> {
    return this.#backend.store.defragment();
  }

  /** Returns a hash that is equal on all members at the same revision. 0 means the newest. */
  hashKv(revision: number): Promise<{
    readonly hash: number;
    readonly revision: number;
    readonly compactRevision: number;
  }> {
    const { store } = this.#backend;
    return store.hash(revision > 0 ? revision : store.revision);
  }

  /** Transfers leadership and resolves once `target` leads. Only the leader can do this. */
  async moveLeader(target: bigint): Promise<void> {
    const { log } = this.#backend;
    if (!log.isLeader) throw new KvError("not-leader");
    const member = log.members().find((one) => publicId(one.id) === target);
    if (member === undefined || member.learner) throw new KvError("bad-leader-transferee");
    try {
      await log.transferLeadership(member.id);
    } catch (error) {
      throw new KvError("timeout", undefined, { cause: toKvError(error) });
    }
  }
}
