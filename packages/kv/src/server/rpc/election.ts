import { Buffer } from "node:buffer";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Bytes, KeyValue, KeyValuePair, TxnRequest, WatchBatch } from "@flotilla/kv-client";
import { KvError, prefixEnd } from "@flotilla/kv-client";
import { electionPb as pb } from "@flotilla/kv-client/internal";
import type { Backend } from "../backend.js";
import { readMessage, unary, wireHeader, writeMessage } from "./messages.js";
import { enterQueue, type StoreFor } from "./queue-entry.js";
import type { RpcCall, RpcMethod } from "./rpc.js";

const at = (method: string): string => `/v3electionpb.Election/${method}`;

/** Returns the RPC methods of etcd's Election service. They access keys as the caller. */
export function electionMethods(backend: Backend, storeFor: StoreFor): readonly RpcMethod[] {
  const header = (revision?: number) => wireHeader(backend.header(revision));
  return [
    unary(at("Campaign"), pb.CampaignRequestSchema, pb.CampaignResponseSchema, async (q, call) => {
      const { name, lease, value } = q;
      const store = storeFor(call);
      const entry = await enterQueue(store, name, { lease, value }, call.signal);
      const { key, createRevision, revision } = entry;
      const leader = { name, key: Uint8Array.from(key), rev: BigInt(createRevision) };
      return { header: header(revision), leader: { ...leader, lease: entry.lease } };
    }),
    unary(at("Proclaim"), pb.ProclaimRequestSchema, pb.ProclaimResponseSchema, async (q, call) => {
      const { key, rev, lease } = leaderOf(q);
      const { succeeded, revision } = await storeFor(call).txn({
        compare: [stillElected(key, rev)],
        success: [{ type: "put", request: { key, value: q.value, lease } }],
      });
      if (!succeeded) throw new KvError("not-elected");
      return { header: header(revision) };
    }),
    unary(at("Leader"), pb.LeaderRequestSchema, pb.LeaderResponseSchema, async (q, call) => {
      const { kv, revision } = await currentLeader(storeFor(call), q.name);
      if (kv === undefined) throw new KvError("no-elected");
      return { header: header(revision), kv: wirePair(kv) };
    }),
    unary(at("Resign"), pb.ResignRequestSchema, pb.ResignResponseSchema, async (q, call) => {
      const { key, rev } = leaderOf(q);
      const { revision } = await storeFor(call).txn({
        compare: [stillElected(key, rev)],
        success: [{ type: "delete", request: { key } }],
      });
      return { header: header(revision) };
    }),
    {
      kind: "server-stream",
      path: at("Observe"),
      handle: async function* (bytes, call) {
        const { name } = readMessage(pb.LeaderRequestSchema, bytes);
        for await (const { kv, revision } of observe(storeFor(call), name, call)) {
          const message = { header: header(revision), kv: wirePair(kv) };
          yield writeMessage(pb.LeaderResponseSchema, message);
        }
      },
    },
  ];
}

function leaderOf({ leader }: { readonly leader?: pb.LeaderKey | undefined }): pb.LeaderKey {
  if (leader === undefined) throw new KvError("leader-key-missing");
  return leader;
}

function stillElected(key: Bytes, rev: bigint): TxnRequest["compare"][number] {
  return { key, result: "equal", target: "create", revision: Number(rev) };
}

/** The leader's key and value, and the revision at which they were observed. */
interface Proclamation {
  readonly kv: KeyValuePair;
  readonly revision: number;
}

const queueOf = (name: Bytes): Bytes => Buffer.concat([name, Buffer.from("/")]);

async function currentLeader(
  store: KeyValue,
  name: Bytes,
  signal?: AbortSignal,
): Promise<Proclamation | { readonly kv: undefined; readonly revision: number }> {
  const queue = queueOf(name);
  const { kvs, revision } = await store.range(queue, {
    rangeEnd: prefixEnd(queue),
    sortTarget: "create",
    sortOrder: "ascend",
    limit: 1,
    ...(signal === undefined ? {} : { signal }),
  });
  return { kv: kvs[0], revision };
}

/**
 * Yields the current leader and then, as in etcd, every value that each leader proclaims, in order.
 * Leaders that come and go between two reads are skipped.
 */
async function* observe(
  store: KeyValue,
  name: Bytes,
  { signal }: RpcCall,
): AsyncGenerator<Proclamation, void, undefined> {
  while (!signal.aborted) {
    const now = await currentLeader(store, name, signal);
    const leader = now.kv === undefined ? await nextLeader(store, name, now.revision, signal) : now;
    if (leader === null) return;
    yield leader;
    const watched = { startRevision: leader.revision + 1, signal };
    yield* putsUntilDeletion(store.watch(leader.kv.key, watched));
  }
}

/**
 * Waits for the first candidate after `revision`, at which there was none. Null if the watch ends.
 */
async function nextLeader(
  store: KeyValue,
  name: Bytes,
  revision: number,
  signal: AbortSignal,
): Promise<Proclamation | null> {
  const queue = queueOf(name);
  const watched = { rangeEnd: prefixEnd(queue), startRevision: revision + 1, signal };
  for await (const first of putsUntilDeletion(store.watch(queue, watched))) return first;
  return null;
}

async function* putsUntilDeletion(
  watch: AsyncIterable<WatchBatch>,
): AsyncGenerator<Proclamation, void, undefined> {
  for await (const { events } of watch) {
    for (const { type, kv } of events) {
      if (type === "delete") return;
      yield { kv, revision: kv.modRevision };
    }
  }
}

function wirePair(
  kv: KeyValuePair,
): NonNullable<MessageInitShape<typeof pb.LeaderResponseSchema>["kv"]> {
  return {
    key: Uint8Array.from(kv.key),
    value: Uint8Array.from(kv.value),
    createRevision: BigInt(kv.createRevision),
    modRevision: BigInt(kv.modRevision),
    version: BigInt(kv.version),
    lease: kv.lease,
  };
}
