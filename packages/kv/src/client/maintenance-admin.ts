import { Buffer } from "node:buffer";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import type { Caller } from "./caller.js";
import type { CallOptions } from "./key-value.js";
import { type ProtobufCaller, rpcOf } from "./protobuf-caller.js";
import { type SavedSnapshot, saveSnapshot } from "./snapshot-file.js";
import { type EndpointHash, type EndpointStatus, fetchHash, fetchStatus } from "./status.js";

const rpc = rpcOf("etcdserverpb.Maintenance");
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
  constructor(caller: Caller, protobuf: ProtobufCaller) {
    this.#caller = caller;
    this.#rpc = protobuf;
  }

  /** Returns the status of one endpoint. */
  async status(endpoint: string, options?: CallOptions): Promise<EndpointStatus> {
    return await fetchStatus(this.#rpc, endpoint, options);
  }

  /** Returns etcd's HashKV of one endpoint. Revision 0 is the newest. */
  async hashKv(endpoint: string, revision = 0, options?: CallOptions): Promise<EndpointHash> {
    return await fetchHash(this.#rpc, endpoint, revision, options);
  }

  /** Lists the active alarms of all members. */
  async alarms(options?: CallOptions): Promise<readonly Alarm[]> {
    const { GET } = pb.AlarmRequest_AlarmAction;
    const { alarms } = await this.#rpc.read(ALARM, { action: GET }, options);
    return alarms.map(({ memberID, alarm }) => ({ memberId: memberID, type: ALARM_NAMES[alarm] }));
  }

  /** Disarms alarms. Fix their cause first. */
  async disarm({ memberId, type }: Alarm, options?: CallOptions): Promise<void> {
    const action = pb.AlarmRequest_AlarmAction.DEACTIVATE;
    const alarm = ALARM_NAMES.indexOf(type);
    await this.#rpc.write(ALARM, { action, memberID: memberId, alarm }, options);
  }

  /**
   * Defragments one server. On etcd this takes seconds per GiB, so the usual deadline does not
   * apply.
   */
  async defragment(endpoint: string, options?: CallOptions): Promise<void> {
    const nothing = Buffer.alloc(0);
    const answers = this.#caller.streamAt(endpoint, DEFRAGMENT, nothing, options?.signal);
    for await (const _ of answers);
  }

  /** Transfers leadership. Rejects with `not-leader` unless the endpoint is the leader. */
  async moveLeader(endpoint: string, to: bigint, options?: CallOptions): Promise<void> {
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
    return await saveSnapshot(this.#caller, endpoint, file, options?.signal);
  }
}
