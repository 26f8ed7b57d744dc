import type { DirectoryStorage, Member, TlsOptions } from "@flotilla/raft/node";
import { KvError } from "../api/errors.js";
import type { StoreMemberInfo } from "../api/types.js";
import { connect } from "../client/connect.js";
import type { ConnectionTls } from "../client/connection-tls.js";
import { consensusId, encodeAttributes, peerAddress, publicId } from "../server/member-record.js";
import type { ClientTls } from "../tls/types.js";
import type { Identity } from "./identity.js";
import type { MemberSettings } from "./options.js";
import { invalid } from "./options.js";
import { fetchRemoteMembers, type RemoteCluster } from "./remote-members.js";

/** How long another member may hold up a first start, milliseconds: etcd's own bound. */
const FIRST_ANSWER_MS = 1_000;

/** Who a member is and which others it starts with. */
export interface Start {
  readonly identity: Identity;
  /** Null: this one alone. */
  readonly members: readonly Member[] | null;
  readonly join: boolean;
  /** In place of what the options name: a restored member's, kept in memory. */
  readonly storage?: DirectoryStorage;
}

/**
 * Asks a running cluster, to which this member was added, who it is there: its ID was chosen when it
 * was added, and it is known by its peer URLs. Asked are `joinEndpoints` where there are any, and else, as
 * etcd does, the peer URLs of the other members of the initial cluster (with `tls` where they are secure).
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
  // Where one at the same URLs was removed, a member that lags may still know that one alone.
  const isNew = (member: StoreMemberInfo): boolean => isSelf(member) && !isStarted(member);
  const { clusterId, members } =
    joinEndpoints.length > 0
      ? await askClients(joinEndpoints, clientTls, isNew)
      : await askPeers(otherPeerUrls(settings), tls, isNew);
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
 * Refuses the first start of a member that its cluster knows as started: its data is lost, and with it votes and
 * acknowledgements that the others count on, so that what they have committed could be lost, too. Whoever cannot be
 * asked is passed over, for the cluster may only begin.
 */
export async function refuseForgotten(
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

/** Once started a member tells the cluster its name. */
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

/** An etcd tells who its members are as one of these does, but speaks another language with them. */
function refuseEtcd(members: readonly StoreMemberInfo[]): void {
  const other = members.find(({ id }) => publicId(consensusId(id)) !== id);
  if (other === undefined) return;
  throw new KvError(
    "wrong-cluster",
    `member ${other.id.toString(16)} at ${other.peerUrls.join()} runs etcd, which cannot share a cluster with this store. Remove this member from that cluster (etcdctl member remove), then start a new cluster from a snapshot of it (etcdctl snapshot save)`,
  );
}

type IsNew = (member: StoreMemberInfo) => boolean;

async function askClients(
  endpoints: readonly string[],
  own: ClientTls | null,
  isNew: IsNew,
): Promise<RemoteCluster> {
  await using client = connect({ endpoints, ...(own === null ? {} : { tls: asClient(own) }) });
  // Without a quorum first: a cluster of one that was given a second voter has none until it starts.
  const known = await client.members({ serializable: true });
  return known.members.some(isNew) ? known : await client.members();
}

/** What this member shows its clients it shows the running cluster, too. */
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

/** One that knows this member, since one that was down when it was added does not yet; else any. */
async function askPeers(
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
