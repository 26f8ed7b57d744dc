import type { StoreMemberInfo } from "../api/types.js";
import type * as pb from "../gen/etcdserverpb/rpc_pb.js";

/** Converts a protobuf member to a {@link StoreMemberInfo}. */
export function memberOf(member: pb.Member): StoreMemberInfo {
  return {
    id: member.ID,
    name: member.name,
    peerUrls: member.peerURLs,
    clientUrls: member.clientURLs,
    learner: member.isLearner,
  };
}
