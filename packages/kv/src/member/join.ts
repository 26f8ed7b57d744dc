import type { ConnectionTls, StoreMemberInfo } from "@flotilla/kv-client";
import { connect, KvError } from "@flotilla/kv-client";
import type { DirectoryStorage, Member, TlsOptions } from "@flotilla/raft/node";
import { consensusId, encodeAttributes, peerAddress, publicId } from "../server/member-record.js";
import type { ClientTls } from "../tls/types.js";
import type { Identity } from "./identity.js";
import type { MemberSettings } from "./options.js";
import { invalid } from "./options.js";
import { fetchRemoteMembers, type RemoteCluster } from "./remote-members.js";

/** Timeout for querying another member at the first start, the same as in etcd. */
const FIRST_ANSWER_MS = 1_000;

/** A member's identity and the members that it starts with. */
export interface Start {
  readonly identity: Identity;
  /** Null for a single-member cluster. */
  readonly members: readonly Member[] | null;
  readonly join: boolean;
  /** Overrides the configured storage, for a member that was restored into memory. */
  readonly storage?: DirectoryStorage;
}

/**
 * Fetches this member's identity from the running cluster to which it was added. The cluster chose
 * its ID, so it is found by its peer URLs. Queries `joinEndpoints` if set. Otherwise, like etcd,
 * queries the peer URLs of the other initial members, using `tls` for secure ones.
 */
export async function joinCluster(
  settings: MemberSettings,
  tls: TlsOptions | null,
): Promise<Start> {
  const { joinEndpoints, advertisePeerUrls, name, token, clientTls } = settings;
  if (advertisePeerUrls === null) {
    throw invalid(
      "a joining member requires advertisePeerUrls, set to the URLs with which it was added",
    );
  }
  const wanted = [...advertisePeerUrls].sort().join();
  const isSelf = ({ peerUrls }: StoreMemberInfo): boolean => [...peerUrls].sort().join() === wanted;
  // A lagging member may list only a removed member that had the same URLs.
  const isNew = (member: StoreMemberInfo): boolean => isSelf(member) && !isStarted(member);
  const { clusterId, members } =
    joinEndpoints.length > 0
      ? await queryClientUrls(joinEndpoints, clientTls, isNew)
      : await queryPeerUrls(otherPeerUrls(settings), tls, isNew);
  refuseEtcd(members);
  const self = members.find(isSelf);
  if (self === undefined) {
    throw new KvError(
      "member-not-found",
      `the cluster has no member at ${wanted}; add it first (etcdctl member add ${name} --peer-urls=${wanted})`,
    );
  }
  refuseStarted(self, settings);
  const memberId = consensusId(self.id);
  return {
    identity: { memberId, clusterId, name, token, initialMembers: [], joined: true },
    members: members.map(({ id, learner, ...attributes }) => ({
      id: consensusId(id),
      address: peerAddress(attributes.peerUrls),
      context: encodeAttributes(attributes),
      learner,
    })),
    join: true,
  };
}

/**
 * Rejects the first start of a member that the cluster has already seen running. It has lost its
 * votes and acknowledged entries, so committed data could be lost too. Unreachable members are
 * skipped, because the cluster may still be bootstrapping.
 */
export async function refuseIfDataLost(
  { memberId, clusterId }: Identity,
  settings: MemberSettings,
  tls: TlsOptions | null,
): Promise<void> {
  const others = Object.entries(settings.initialCluster ?? {}).filter(
    ([name]) => name !== settings.name,
  );
  const asked = others.flatMap(([, urls]) => urls);
  const answers = await Promise.allSettled(
    asked.map((url) => fetchRemoteMembers(url, tls, { timeoutMs: FIRST_ANSWER_MS })),
  );
  for (const answer of answers) {
    if (answer.status === "rejected" || answer.value.clusterId !== clusterId) continue;
    const self = answer.value.members.find(({ id }) => consensusId(id) === memberId);
    if (self !== undefined) refuseStarted(self, settings);
  }
}

/** A member publishes its name when it first starts. */
function isStarted({ name }: StoreMemberInfo): boolean {
  return name !== "";
}

/** Throws KvError `member-exists`. */
function refuseStarted(self: StoreMemberInfo, { storage }: MemberSettings): void {
  if (!isStarted(self)) return;
  const where = storage === "memory" ? "its memory" : storage.directory;
  const member = self.id.toString(16);
  throw new KvError(
    "member-exists",
    `member ${member} has already been bootstrapped, but ${where} has none of its data, so its votes and log are lost. Remove it (etcdctl member remove ${member}) and add it again`,
  );
}

/** Rejects an etcd cluster, which serves the same member list but uses another peer protocol. */
function refuseEtcd(members: readonly StoreMemberInfo[]): void {
  const other = members.find(({ id }) => publicId(consensusId(id)) !== id);
  if (other === undefined) return;
  throw new KvError(
    "wrong-cluster",
    `member ${other.id.toString(16)} at ${other.peerUrls.join()} runs etcd, which cannot share a cluster with this store. Remove this member from that cluster (etcdctl member remove), then start a new cluster from a snapshot of it (etcdctl snapshot save)`,
  );
}

type IsNew = (member: StoreMemberInfo) => boolean;

async function queryClientUrls(
  endpoints: readonly string[],
  own: ClientTls | null,
  isNew: IsNew,
): Promise<RemoteCluster> {
  await using client = connect({ endpoints, ...(own === null ? {} : { tls: asClient(own) }) });
  // Try a serializable read first: a single-member cluster that added a second voter has no quorum
  // until that voter starts.
  const known = await client.members({ serializable: true });
  return known.members.some(isNew) ? known : await client.members();
}

/** Uses this member's server certificate as its client certificate. */
function asClient(own: ClientTls): ConnectionTls {
  if (own === "auto") return { insecureSkipVerify: true };
  const { certFile, keyFile, trustedCaFile: caFile } = own;
  return { certFile, keyFile, ...(caFile === undefined ? {} : { caFile }) };
}

function otherPeerUrls({ initialCluster, name }: MemberSettings): readonly string[] {
  const others = Object.entries(initialCluster ?? {}).filter(([other]) => other !== name);
  const urls = others.flatMap(([, peerUrls]) => peerUrls);
  if (urls.length > 0) return urls;
  throw invalid(
    'a joining member ("existing") requires joinEndpoints, or an initialCluster that lists other members',
  );
}

/**
 * Prefers a response that lists this member, because a peer that was down when it was added does
 * not know it yet.
 */
async function queryPeerUrls(
  urls: readonly string[],
  tls: TlsOptions | null,
  isNew: IsNew,
): Promise<RemoteCluster> {
  const answers = await Promise.allSettled(urls.map((url) => fetchRemoteMembers(url, tls)));
  const clusters = answers.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const found = clusters.find(({ members }) => members.some(isNew)) ?? clusters[0];
  if (found !== undefined) return found;
  const failures = answers.flatMap((one) => (one.status === "rejected" ? [one.reason] : []));
  const why = failures.map((reason) => (KvError.is(reason) ? reason.message : String(reason)));
  throw new KvError("unavailable", why.join("; "));
}
