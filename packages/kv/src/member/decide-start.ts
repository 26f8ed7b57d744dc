import type { Member, TlsOptions } from "@flotilla/raft/node";
import { MemoryDisk } from "@flotilla/raft/node";
import { etcdDatabase, seedMember } from "../restore/seed-member.js";
import type { RestoredCluster, RestoreOptions } from "../restore/types.js";
import type { MemberAttributes } from "../server/member-record.js";
import {
  clusterIdOf,
  consensusId,
  encodeAttributes,
  initialMemberId,
  peerAddress,
} from "../server/member-record.js";
import { forcedIdentity } from "./force-new-cluster.js";
import {
  checkIdentity,
  type Identity,
  loadIdentity,
  newIdentity,
  saveIdentity,
} from "./identity.js";
import type { Start } from "./join.js";
import { joinCluster, refuseIfDataLost } from "./join.js";
import { invalid, type MemberSettings } from "./options.js";

/** Determines the member's identity from its directory or, at the first start, from the options. */
export async function decideStart(
  settings: MemberSettings,
  peerTls: (() => TlsOptions) | null = null,
): Promise<Start> {
  const directory = settings.storage === "memory" ? null : settings.storage.directory;
  const known = directory === null ? null : await loadIdentity(directory);
  if (known !== null && directory !== null) {
    checkIdentity(known, settings, directory);
    const identity = await forcedIdentity(directory, known, settings);
    return { identity, members: membersOf(identity, settings), join: identity.joined };
  }
  const restore = settings.restore ?? (directory === null ? null : await etcdDatabase(directory));
  const start = await firstStart(settings, restore, peerTls?.() ?? null);
  if (directory !== null) await saveIdentity(directory, start.identity);
  return start;
}

async function firstStart(
  settings: MemberSettings,
  restore: RestoreOptions | null,
  tls: TlsOptions | null,
): Promise<Start> {
  // As in etcd, a restored directory defines its cluster, regardless of the options.
  if (restore?.cluster !== undefined) {
    return await startFromSnapshot(settings, restore, restoredCluster(settings, restore.cluster));
  }
  checkNamed(settings);
  if (settings.join) return await joinCluster(settings, tls);
  const identity = newIdentity(settings);
  const members = firstMembers(settings);
  if (restore !== null) return await startFromSnapshot(settings, restore, { identity, members });
  await refuseIfDataLost(identity, settings, tls);
  return { identity, members, join: false };
}

type InitialState = Pick<Start, "identity" | "members">;

/** Returns the identity and members of a directory created by `etcdctl snapshot restore`. */
function restoredCluster(
  { name, token }: MemberSettings,
  { memberId, members }: RestoredCluster,
): InitialState {
  const first = members.map(({ id, peerUrls }) =>
    firstMember(consensusId(id), { name: "", peerUrls, clientUrls: [] }),
  );
  const ids = first.map(({ id }) => id);
  const clusterId = clusterIdOf(ids);
  const own = { memberId: consensusId(memberId), clusterId, name, token };
  return { identity: { ...own, initialMembers: ids, joined: false }, members: first };
}

/** Bootstraps an initial member from a snapshot. */
async function startFromSnapshot(
  settings: MemberSettings,
  restore: RestoreOptions,
  { identity, members: given }: InitialState,
): Promise<Start> {
  const directory = settings.storage === "memory" ? null : settings.storage.directory;
  const { name, advertisePeerUrls } = settings;
  const alone = { name, peerUrls: advertisePeerUrls ?? [], clientUrls: [] };
  const members = given ?? [firstMember(identity.memberId, alone)];
  const inMemory = { directory: "restored", disk: new MemoryDisk() };
  const storage = directory === null ? inMemory : { directory };
  const seeded = await seedMember({ ...storage, identity, members }, restore);
  return { identity: seeded, members, join: false, storage };
}

/** Checks, at the first start, that the member's name is in the initial cluster. */
function checkNamed({ name, initialCluster }: MemberSettings): void {
  if (initialCluster === null || initialCluster[name] !== undefined) return;
  const names = Object.keys(initialCluster).join(", ");
  throw invalid(`this member's name "${name}" is not in the initial cluster (${names})`);
}

/**
 * Returns the members to bootstrap the log with, in case of a crash between writing the identity
 * and the log. If the options now name other members, returns an empty list, so that such a
 * bootstrap fails.
 */
function membersOf(identity: Identity, settings: MemberSettings): readonly Member[] | null {
  const members = firstMembers(settings);
  if (identity.joined) return members;
  const ids = members?.map(({ id }) => id) ?? [identity.memberId];
  return ids.toSorted().join() === identity.initialMembers.toSorted().join() ? members : [];
}

/** Returns the members of `initialCluster`, or null for a single-member cluster. */
function firstMembers({ initialCluster, token }: MemberSettings): readonly Member[] | null {
  if (initialCluster === null) return null;
  return Object.values(initialCluster).map((peerUrls) =>
    firstMember(initialMemberId(peerUrls, token), { name: "", peerUrls, clientUrls: [] }),
  );
}

export function firstMember(id: number, attributes: MemberAttributes): Member {
  const { peerUrls } = attributes;
  const context = encodeAttributes({ ...attributes, name: "", clientUrls: [] });
  return { id, address: peerAddress(peerUrls), context, learner: false };
}
