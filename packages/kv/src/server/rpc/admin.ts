import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { AlarmType, RaisedAlarm, StoreMemberInfo } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import type { Caller } from "../../auth/auth-guard.js";
import type { Backend } from "../backend.js";
import type { ClusterService } from "../services/cluster-service.js";
import type { MaintenanceService } from "../services/maintenance-service.js";
import { readMessage, unary, wireHeader } from "./messages.js";
import type { RpcMethod } from "./rpc.js";
import { snapshotMessages } from "./snapshot-messages.js";

const wireMember = (member: StoreMemberInfo): MessageInitShape<typeof pb.MemberSchema> => ({
  ID: member.id,
  name: member.name,
  peerURLs: [...member.peerUrls],
  clientURLs: [...member.clientUrls],
  isLearner: member.learner,
});

/** Returns the RPC methods of etcd's Cluster service. */
export function clusterMethods(backend: Backend, cluster: ClusterService): readonly RpcMethod[] {
  const answer = (
    members: readonly StoreMemberInfo[],
  ): {
    header: MessageInitShape<typeof pb.ResponseHeaderSchema>;
    members: MessageInitShape<typeof pb.MemberSchema>[];
  } => ({
    // As in etcd, the revision is 0, because membership is not versioned.
    header: wireHeader({ ...backend.header(), revision: 0 }),
    members: members.map(wireMember),
  });
  const at = (method: string): string => `/etcdserverpb.Cluster/${method}`;
  return [
    // No authentication: joining members call this without a login, and so does etcdctl `--cluster`
    // before 3.4.43.
    unary(at("MemberList"), pb.MemberListRequestSchema, pb.MemberListResponseSchema, async (q) =>
      answer(await cluster.list(q.linearizable)),
    ),
    unary(
      at("MemberAdd"),
      pb.MemberAddRequestSchema,
      pb.MemberAddResponseSchema,
      async (q, caller) => {
        const { member, members } = await cluster.add(q.peerURLs, q.isLearner, { caller });
        return { ...answer(members), member: wireMember(member) };
      },
    ),
    unary(
      at("MemberRemove"),
      pb.MemberRemoveRequestSchema,
      pb.MemberRemoveResponseSchema,
      async (q, caller) => answer(await cluster.remove(q.ID, { caller })),
    ),
    unary(
      at("MemberUpdate"),
      pb.MemberUpdateRequestSchema,
      pb.MemberUpdateResponseSchema,
      async (q, caller) => answer(await cluster.update(q.ID, q.peerURLs, { caller })),
    ),
    unary(
      at("MemberPromote"),
      pb.MemberPromoteRequestSchema,
      pb.MemberPromoteResponseSchema,
      async (q, caller) => answer(await cluster.promote(q.ID, { caller })),
    ),
  ];
}

const wireAlarm = ({
  member,
  type,
}: RaisedAlarm): MessageInitShape<typeof pb.AlarmMemberSchema> => ({
  memberID: member,
  alarm: type === "corrupt" ? pb.AlarmType.CORRUPT : pb.AlarmType.NOSPACE,
});

/** Any user may list alarms. Only root may raise or clear them. */
async function answerAlarm(
  { alarms, guard }: Backend,
  { action, memberID: member, alarm: type }: MessageShape<typeof pb.AlarmRequestSchema>,
  caller: Caller,
): Promise<readonly RaisedAlarm[]> {
  const asked = ALARMS.get(type) ?? null;
  if (action === pb.AlarmRequest_AlarmAction.GET) {
    await guard.user(caller);
    return await alarms.list(member, asked);
  }
  await guard.checkAdmin(caller);
  // As in etcd, changing the alarm type NONE does nothing.
  if (asked === null) return [];
  const change = action === pb.AlarmRequest_AlarmAction.ACTIVATE ? "activate" : "deactivate";
  return await alarms.change({ action: change, member, alarm: asked });
}

/** Rejects every Downgrade request, because no release of this store needs that procedure. */
function downgradeRefusal({ action, version }: pb.DowngradeRequest): KvError {
  if (action === pb.DowngradeRequest_DowngradeAction.CANCEL) return new KvError("no-downgrade");
  const isVersion = /^\d+\.\d+(\.\d+)?$/.test(version);
  return new KvError(isVersion ? "bad-downgrade-target" : "bad-downgrade-format");
}

const ALARMS: ReadonlyMap<pb.AlarmType, AlarmType> = new Map([
  [pb.AlarmType.NOSPACE, "no-space"],
  [pb.AlarmType.CORRUPT, "corrupt"],
]);

/** Clamps the quota, which may be any number, to a valid int64. */
function wireQuota(bytes: number): bigint {
  return BigInt(Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER));
}

/** Returns the RPC methods of etcd's Maintenance service. */
export function maintenanceMethods(
  backend: Backend,
  maintenance: MaintenanceService,
): readonly RpcMethod[] {
  const header = (): MessageInitShape<typeof pb.ResponseHeaderSchema> =>
    wireHeader(backend.header());
  const at = (method: string): string => `/etcdserverpb.Maintenance/${method}`;
  return [
    unary(at("Status"), pb.StatusRequestSchema, pb.StatusResponseSchema, async (_, caller) => {
      await backend.guard.user(caller);
      const status = maintenance.status();
      return {
        header: header(),
        version: status.version,
        dbSize: BigInt(status.dbSize),
        dbSizeInUse: BigInt(status.dbSizeInUse),
        leader: status.leader,
        raftIndex: BigInt(status.raftIndex),
        raftTerm: BigInt(status.raftTerm),
        raftAppliedIndex: BigInt(status.raftAppliedIndex),
        isLearner: status.learner,
        errors: [...status.errors],
        dbSizeQuota: wireQuota(backend.limits.quotaBytes),
      };
    }),
    unary(at("Alarm"), pb.AlarmRequestSchema, pb.AlarmResponseSchema, async (q, caller) => {
      const alarms = await answerAlarm(backend, q, caller);
      return { header: header(), alarms: [...alarms].map(wireAlarm) };
    }),
    unary(
      at("Defragment"),
      pb.DefragmentRequestSchema,
      pb.DefragmentResponseSchema,
      async (_, caller) => {
        await backend.guard.checkAdmin(caller);
        await maintenance.defragment();
        return { header: header() };
      },
    ),
    unary(at("Hash"), pb.HashRequestSchema, pb.HashResponseSchema, async (_, caller) => {
      await backend.guard.checkAdmin(caller);
      const { hash } = await maintenance.hashKv(0);
      return { header: header(), hash };
    }),
    unary(at("HashKV"), pb.HashKVRequestSchema, pb.HashKVResponseSchema, async (q, caller) => {
      await backend.guard.checkAdmin(caller);
      const { hash, revision, compactRevision } = await maintenance.hashKv(Number(q.revision));
      return {
        header: header(),
        hash,
        compactRevision: BigInt(compactRevision),
        hashRevision: BigInt(revision),
      };
    }),
    unary(
      at("MoveLeader"),
      pb.MoveLeaderRequestSchema,
      pb.MoveLeaderResponseSchema,
      async (q, caller) => {
        await backend.guard.checkAdmin(caller);
        await maintenance.moveLeader(q.targetID);
        return { header: header() };
      },
    ),
    unary(
      at("Downgrade"),
      pb.DowngradeRequestSchema,
      pb.DowngradeResponseSchema,
      async (q, caller) => {
        await backend.guard.checkAdmin(caller);
        throw downgradeRefusal(q);
      },
    ),
    {
      kind: "server-stream",
      path: at("Snapshot"),
      handle: async function* (bytes, caller) {
        readMessage(pb.SnapshotRequestSchema, bytes);
        await backend.guard.checkAdmin(caller);
        yield* snapshotMessages(backend);
      },
    },
  ];
}
