import { Buffer } from "node:buffer";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import { CALL_OPTIONS } from "../known-options.js";
import type { Caller } from "./caller.js";
import type { CallOptions } from "./key-value.js";
import { ProtobufCaller, rpcOf } from "./protobuf-caller.js";
import { type SavedSnapshot, saveSnapshot } from "./snapshot-file.js";
import type { EndpointHash, EndpointStatus } from "./status.js";

const rpc = rpcOf("etcdserverpb.Maintenance");
const STATUS = rpc("Status", pb.StatusRequestSchema, pb.StatusResponseSchema);
const HASH_KV = rpc("HashKV", pb.HashKVRequestSchema, pb.HashKVResponseSchema);
const ALARM = rpc("Alarm", pb.AlarmRequestSchema, pb.AlarmResponseSchema);
const DEFRAGMENT = "/etcdserverpb.Maintenance/Defragment";
const MOVE_LEADER = rpc("MoveLeader", pb.MoveLeaderRequestSchema, pb.MoveLeaderResponseSchema);

const ALARM_NAMES = ["none", "no-space", "corrupt"] as const;

/** An alarm raised by a member. Affected requests are rejected until it is disarmed. */
export interface Alarm {
  readonly memberId: bigint;
  readonly type: (typeof ALARM_NAMES)[number];
}

/**
 * Client for etcd's Maintenance service. Methods reject with KvError.
 *
 * @example
 * ```ts
 * const { revision, dbSize } = await kv.maintenance.status("http://127.0.0.1:2379");
 * await kv.maintenance.saveSnapshot("http://127.0.0.1:2379", "backup.db");
 * ```
 */
export class MaintenanceAdmin {
  readonly #caller: Caller;
  readonly #rpc: ProtobufCaller;

  /** Use {@link KeyValueClient.maintenance}. */
  constructor(caller: Caller) {
    this.#caller = caller;
    this.#rpc = new ProtobufCaller(caller);
  }

  /** Returns the status of one endpoint. */
  async status(endpoint: string, options?: CallOptions): Promise<EndpointStatus> {
    warnOfUnknownOptions("MaintenanceAdmin.status", options, CALL_OPTIONS);
    const status = await this.#rpc.at(endpoint, STATUS, {}, options);
    return {
      memberId: status.header?.memberId ?? 0n,
      clusterId: status.header?.clusterId ?? 0n,
      version: status.version,
      leader: status.leader,
      revision: Number(status.header?.revision ?? 0n),
      dbSize: Number(status.dbSize),
      raftTerm: Number(status.raftTerm),
      raftIndex: Number(status.raftIndex),
      raftAppliedIndex: Number(status.raftAppliedIndex),
      learner: status.isLearner,
      errors: status.errors,
    };
  }

  /** Returns etcd's HashKV of one endpoint. Revision 0 is the newest. */
  async hashKv(endpoint: string, revision = 0, options?: CallOptions): Promise<EndpointHash> {
    warnOfUnknownOptions("MaintenanceAdmin.hashKv", options, CALL_OPTIONS);
    const asked = { revision: BigInt(revision) };
    const response = await this.#rpc.at(endpoint, HASH_KV, asked, options);
    return {
      hash: response.hash,
      compactRevision: Number(response.compactRevision),
      revision: Number(response.header?.revision ?? 0n),
    };
  }

  /** Lists the active alarms of all members. */
  async alarms(options?: CallOptions): Promise<readonly Alarm[]> {
    warnOfUnknownOptions("MaintenanceAdmin.alarms", options, CALL_OPTIONS);
    const { GET } = pb.AlarmRequest_AlarmAction;
    const { alarms } = await this.#rpc.read(ALARM, { action: GET }, options);
    return alarms.map(({ memberID, alarm }) => ({ memberId: memberID, type: ALARM_NAMES[alarm] }));
  }

  /** Disarms alarms. Fix their cause first. */
  async disarm({ memberId, type }: Alarm, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("MaintenanceAdmin.disarm", options, CALL_OPTIONS);
    const action = pb.AlarmRequest_AlarmAction.DEACTIVATE;
    const alarm = ALARM_NAMES.indexOf(type);
    await this.#rpc.write(ALARM, { action, memberID: memberId, alarm }, options);
  }

  /**
   * Defragments one server. On etcd this takes seconds per GiB, so the usual deadline does not
   * apply.
   */
  async defragment(endpoint: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("MaintenanceAdmin.defragment", options, CALL_OPTIONS);
    const nothing = Buffer.alloc(0);
    const answers = this.#caller.streamAt(endpoint, DEFRAGMENT, nothing, options?.signal);
    for await (const _ of answers);
  }

  /** Transfers leadership. Rejects with `not-leader` unless the endpoint is the leader. */
  async moveLeader(endpoint: string, to: bigint, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("MaintenanceAdmin.moveLeader", options, CALL_OPTIONS);
    await this.#rpc.at(endpoint, MOVE_LEADER, { targetID: to }, options);
  }

  /**
   * Saves one server's state to a file that `etcdctl snapshot restore` can read. The file appears
   * only once it is verified and synced.
   *
   * @throws KvError `corrupt` if the data does not match its trailing SHA-256
   */
  async saveSnapshot(
    endpoint: string,
    file: string,
    options?: CallOptions,
  ): Promise<SavedSnapshot> {
    warnOfUnknownOptions("MaintenanceAdmin.saveSnapshot", options, CALL_OPTIONS);
    return await saveSnapshot(this.#caller, endpoint, file, options?.signal);
  }
}
