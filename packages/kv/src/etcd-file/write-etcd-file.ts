import { Buffer } from "node:buffer";
import type { StoreMemberInfo } from "@flotilla/kv-client";
import { loadAuth } from "../auth/auth-records.js";
import type { SortedEntries } from "../bbolt/bucket-layout.js";
import type { BucketContent } from "../bbolt/file-writer.js";
import { withoutBytes, writeBoltFile } from "../bbolt/file-writer.js";
import type { Keyspace } from "../store/keyspace.js";
import type { SnapshotChunks, SnapshotState } from "../store/snapshot/writer.js";
import { KeyEntries } from "./key-entries.js";
import { LIMITS_BUCKET } from "./read-etcd-file.js";
import { encodeLease, encodeRole, encodeUser } from "./records.js";
import { encodeRevision } from "./revision-key.js";
import { rowsByRevision } from "./revision-order.js";

/** Cluster information that is written along with keys, leases, users and roles. */
export interface ClusterView {
  readonly members: readonly StoreMemberInfo[];
  /** The cluster version, such as 3.5.0. */
  readonly version: string;
}

const NOTHING = new Uint8Array(0);
const LEASES_PER_STEP = 2000;

/**
 * Yields the state at `moment` as an etcd 3.4/3.5 database file, in chunks. It holds only four
 * bytes per version and the page layout in memory. The caller must suspend scrubbing meanwhile.
 */
export function* writeEtcdFile(
  keyspace: Keyspace,
  moment: SnapshotState,
  cluster: ClusterView,
): SnapshotChunks {
  const rows = yield* withoutBytes(rowsByRevision(keyspace, moment));
  const leases = yield* withoutBytes(leaseEntries(moment));
  yield* writeBoltFile([
    { name: "key", entries: new KeyEntries(keyspace.table, rows, moment.revision) },
    { name: "lease", entries: leases },
    ...authBuckets(moment),
    ...clusterBuckets(cluster, moment),
    bucket("meta", metaEntries(moment)),
  ]);
}

type Entry = readonly [key: Uint8Array, value: Uint8Array];

function bucket(name: string, entries: readonly Entry[]): BucketContent {
  const sorted = entries.toSorted(([a], [b]) => Buffer.compare(a, b));
  return {
    name,
    entries: {
      size: sorted.length,
      keyLength: (at) => sorted[at]![0].length,
      valueLength: (at) => sorted[at]![1].length,
      key: (at) => sorted[at]![0],
      value: (at) => sorted[at]![1],
    },
  };
}

function* leaseEntries({ leases }: SnapshotState): Generator<void, SortedEntries, undefined> {
  const ttls = new Map<bigint, number>();
  for (const { id, ttl } of leases) {
    // etcd stores whole seconds. Round up, so that no lease expires early.
    ttls.set(id, Math.ceil(ttl));
    if (ttls.size % LEASES_PER_STEP === 0) yield;
  }
  const ids = BigInt64Array.from(ttls.keys());
  // Sort by bytes, which puts negative IDs last.
  const order = new BigUint64Array(ids.buffer).sort();
  const idAt = (at: number): bigint => BigInt.asIntN(64, order[at]!);
  const value = (at: number): Uint8Array => {
    const id = idAt(at);
    return encodeLease({ id, ttl: ttls.get(id) ?? 0 });
  };
  return {
    size: order.length,
    keyLength: () => 8,
    valueLength: (at) => value(at).length,
    key: (at) => uint64(order[at]!),
    value,
  };
}

function authBuckets({ auth }: SnapshotState): BucketContent[] {
  const state = loadAuth(auth);
  return [
    bucket("auth", [
      [Buffer.from("authEnabled"), Uint8Array.of(state.enabled ? 1 : 0)],
      [Buffer.from("authRevision"), uint64(BigInt(state.revision))],
    ]),
    bucket(
      "authUsers",
      state.users().map((user) => [Buffer.from(user.name), encodeUser(user)]),
    ),
    bucket(
      "authRoles",
      state.roles().map((role) => [Buffer.from(role.name), encodeRole(role)]),
    ),
  ];
}

function clusterBuckets(
  { members, version }: ClusterView,
  { alarms, limits }: SnapshotState,
): BucketContent[] {
  return [
    bucket(
      "alarm",
      alarms.map((alarm) => [alarm, NOTHING]),
    ),
    bucket(
      "members",
      members.map((member) => [Buffer.from(member.id.toString(16)), memberJson(member)]),
    ),
    bucket("members_removed", []),
    // This bucket is an extension. etcd ignores unknown buckets.
    ...(limits.length === 0
      ? []
      : [
          bucket(
            LIMITS_BUCKET,
            limits.map((limit, at) => [uint64(BigInt(at)), limit]),
          ),
        ]),
    bucket("cluster", [[Buffer.from("clusterVersion"), Buffer.from(version)]]),
  ];
}

/** Builds the JSON by hand, because the 64-bit ID does not fit in a JavaScript number. */
function memberJson({ id, name, peerUrls, clientUrls, learner }: StoreMemberInfo): Uint8Array {
  const fields = [
    `"id":${id}`,
    `"peerURLs":${JSON.stringify(peerUrls)}`,
    ...(learner ? ['"isLearner":true'] : []),
    ...(name === "" ? [] : [`"name":${JSON.stringify(name)}`]),
    ...(clientUrls.length === 0 ? [] : [`"clientURLs":${JSON.stringify(clientUrls)}`]),
  ];
  return Buffer.from(`{${fields.join()}}`);
}

function metaEntries(moment: SnapshotState): Entry[] {
  const entries: Entry[] = [
    [Buffer.from("consistent_index"), uint64(BigInt(moment.appliedIndex))],
    [Buffer.from("term"), uint64(BigInt(moment.appliedTerm))],
  ];
  const { compactRevision } = moment;
  if (compactRevision === 0) return entries;
  const compacted = encodeRevision({ main: compactRevision, sub: 0, isTombstone: false });
  for (const name of ["finishedCompactRev", "scheduledCompactRev"]) {
    entries.push([Buffer.from(name), compacted]);
  }
  return entries;
}

function uint64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt.asUintN(64, value));
  return bytes;
}
