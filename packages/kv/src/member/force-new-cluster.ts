import { Buffer } from "node:buffer";
import { randomInt } from "node:crypto";
import {
  type ChannelTls,
  create,
  fromBinary,
  GrpcChannel,
  rpcPb as pb,
  readPem,
  toBinary,
} from "@flotilla/kv-client/internal";
import type { Member } from "@flotilla/raft/node";
import { forceNewCluster, inspectFolder } from "@flotilla/raft/node";
import { dialAddress, isSecureUrl } from "../api/urls.js";
import { attributesOf, clusterIdOf, memberInfo } from "../server/member-record.js";
import type { ClientTls } from "../tls/types.js";
import { clusterText, type Identity, saveIdentity } from "./identity.js";
import type { MemberSettings } from "./options.js";
import { invalid } from "./options.js";

/** Timeout for asking another member whether the cluster is still serving. */
const PROBE_TIMEOUT_MS = 2000;

/**
 * Implements etcd's `--force-new-cluster` for permanent quorum loss: the member keeps its data and
 * becomes the only member of a new cluster. It takes effect once. A flag left in a unit file does
 * nothing until the member has been started without it.
 *
 * The new cluster ID is saved in the identity first, so the next start completes an interrupted
 * attempt, with or without the option.
 */
export async function forcedIdentity(
  directory: string,
  known: Identity,
  settings: MemberSettings,
): Promise<Identity> {
  if (known.forcing !== undefined) return await force(directory, known, known.forcing, settings);
  if (!settings.forceNewCluster) {
    if (known.forced !== true) return known;
    const { forced: _, ...rest } = known;
    await saveIdentity(directory, rest);
    return rest;
  }
  if (known.forced === true) {
    settings.onForced?.({ done: false, clusterId: known.clusterId, removed: [], uncommitted: 0 });
    return known;
  }
  const { membership } = await inspectFolder(directory);
  const others = membership.members.filter(({ id }) => id !== known.memberId);
  await refuseIfQuorate(others, known.clusterId, settings);
  const clusterId = clusterIdOf([known.memberId, randomInt(2 ** 48 - 1)]);
  await saveIdentity(directory, { ...known, forcing: clusterId });
  return await force(directory, known, clusterId, settings);
}

async function force(
  directory: string,
  { forcing: _, removed: __, ...known }: Identity,
  clusterId: bigint,
  settings: MemberSettings,
): Promise<Identity> {
  const identity = {
    ...known,
    clusterId,
    formerClusterIds: [...(known.formerClusterIds ?? []), clusterText(known.clusterId)],
    initialMembers: [],
    joined: true,
    forced: true,
  };
  try {
    const { removed, uncommitted } = await forceNewCluster({
      directory,
      clusterId: clusterText(known.clusterId),
      id: known.memberId,
      newClusterId: clusterText(clusterId),
    });
    await saveIdentity(directory, identity);
    settings.onForced?.({ done: true, clusterId, removed: removed.map(memberInfo), uncommitted });
    return identity;
  } catch (error) {
    if (await hasClusterId(directory, known.clusterId)) await saveIdentity(directory, known);
    throw error;
  }
}

/**
 * Whether the log still has the old cluster ID, meaning that the failed attempt changed nothing.
 */
async function hasClusterId(directory: string, clusterId: bigint): Promise<boolean> {
  try {
    return (await inspectFolder(directory)).clusterId === clusterText(clusterId);
  } catch {
    return false;
  }
}

/** Throws if the cluster still has a quorum, because forcing would then cause a split brain. */
async function refuseIfQuorate(
  others: readonly Member[],
  clusterId: bigint,
  settings: MemberSettings,
): Promise<void> {
  const urls = others.flatMap((member) => attributesOf(member).clientUrls);
  const served = await Promise.all(urls.map((url) => serves(url, clusterId, settings)));
  const at = served.indexOf(true);
  if (at < 0) return;
  throw invalid(
    `forceNewCluster: the cluster still has a quorum and is serving at ${urls[at]}. Start this member without the option; if it cannot catch up, remove it and add it again`,
  );
}

/** Whether a member of this cluster answers a linearizable request at `url`. */
async function serves(
  url: string,
  clusterId: bigint,
  { clientTls }: MemberSettings,
): Promise<boolean> {
  const tls = isSecureUrl(url) ? credentialsOf(clientTls) : null;
  const channel = new GrpcChannel(dialAddress(url), tls);
  const request = create(pb.MemberListRequestSchema, { linearizable: true });
  try {
    const bytes = await channel.unary(
      "/etcdserverpb.Cluster/MemberList",
      Buffer.from(toBinary(pb.MemberListRequestSchema, request)),
      { timeoutMs: PROBE_TIMEOUT_MS },
    );
    return fromBinary(pb.MemberListResponseSchema, bytes).header?.clusterId === clusterId;
  } catch {
    return false;
  } finally {
    channel.close();
  }
}

/**
 * The server is not verified, because an impostor can only prevent the cluster from being forced.
 */
function credentialsOf(tls: ClientTls | null): ChannelTls {
  if (tls === null || tls === "auto") return { insecureSkipVerify: true };
  return { cert: readPem(tls.certFile), key: readPem(tls.keyFile), insecureSkipVerify: true };
}
