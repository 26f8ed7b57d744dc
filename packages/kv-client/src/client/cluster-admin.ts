import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { StoreMemberInfo } from "../api/types.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import { CALL_OPTIONS, MEMBER_ADD_OPTIONS, MEMBER_LIST_OPTIONS } from "../known-options.js";
import type { Caller } from "./caller.js";
import type { CallOptions } from "./key-value.js";
import { memberOf } from "./member-of.js";
import { ProtobufCaller, rpcOf } from "./protobuf-caller.js";
import type { Membership } from "./status.js";

const rpc = rpcOf("etcdserverpb.Cluster");
const LIST = rpc("MemberList", pb.MemberListRequestSchema, pb.MemberListResponseSchema);
const ADD = rpc("MemberAdd", pb.MemberAddRequestSchema, pb.MemberAddResponseSchema);
const REMOVE = rpc("MemberRemove", pb.MemberRemoveRequestSchema, pb.MemberRemoveResponseSchema);
const UPDATE = rpc("MemberUpdate", pb.MemberUpdateRequestSchema, pb.MemberUpdateResponseSchema);
const PROMOTE = rpc("MemberPromote", pb.MemberPromoteRequestSchema, pb.MemberPromoteResponseSchema);

/**
 * Manages members through etcd's Cluster service. Methods reject with KvError.
 *
 * @example
 * ```ts
 * const learner = await kv.cluster.add(["http://10.0.0.4:2380"], { learner: true });
 * // start it with initialClusterState "existing"; when it has caught up:
 * await kv.cluster.promote(learner.id);
 * ```
 */
export class ClusterAdmin {
  readonly #caller: ProtobufCaller;

  /** Use {@link KeyValueClient.cluster}. */
  constructor(caller: Caller) {
    this.#caller = new ProtobufCaller(caller);
  }

  /** Lists the members. With `serializable`, one member responds even without a quorum. */
  async list(options?: CallOptions & { readonly serializable?: boolean }): Promise<Membership> {
    warnOfUnknownOptions("ClusterAdmin.list", options, MEMBER_LIST_OPTIONS);
    const linearizable = options?.serializable !== true;
    const { header, members } = await this.#caller.read(LIST, { linearizable }, options);
    return { clusterId: header?.clusterId ?? 0n, members: members.map(memberOf) };
  }

  /** Adds a voter or a non-voting learner. Start the new member afterwards. */
  async add(
    peerUrls: readonly string[],
    options?: CallOptions & { readonly learner?: boolean },
  ): Promise<StoreMemberInfo> {
    warnOfUnknownOptions("ClusterAdmin.add", options, MEMBER_ADD_OPTIONS);
    const isLearner = options?.learner === true;
    const request = { peerURLs: [...peerUrls], isLearner };
    const { member } = await this.#caller.write(ADD, request, options);
    return memberOf(member as pb.Member);
  }

  /**
   * Removes a member permanently. Rejects with `unhealthy-cluster` if the rest would lack a quorum.
   */
  async remove(id: bigint, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("ClusterAdmin.remove", options, CALL_OPTIONS);
    await this.#caller.write(REMOVE, { ID: id }, options);
  }

  /** Changes a member's peer URLs. */
  async update(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("ClusterAdmin.update", options, CALL_OPTIONS);
    await this.#caller.write(UPDATE, { ID: id, peerURLs: [...peerUrls] }, options);
  }

  /** Makes a learner a voter. Rejects with `learner-not-ready` until it has caught up. */
  async promote(id: bigint, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("ClusterAdmin.promote", options, CALL_OPTIONS);
    await this.#caller.write(PROMOTE, { ID: id }, options);
  }
}
