import type { RangeRequest, RangeResult, TxnRequest, TxnResult } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import { V2Error } from "./errors.js";
import type { KeyEvent } from "./events.js";
import {
  childrenOf,
  descendantsOf,
  lineageOf,
  nodeKey,
  readNode,
  type StoredNode,
} from "./layout.js";
import { existing, type PathState, planWrite } from "./plan.js";
import type { KeyRequest } from "./request.js";

/** Limits of one listing, which is serialized in a single step. */
const LISTING_NODES_MAX = 50_000;
const LISTING_BYTES_MAX = 32 * 2 ** 20;
const PAGE_NODES = 100;
/** Attempts of a write whose path other requests keep changing. */
const ATTEMPTS_MAX = 100;

/** The v3 store, with the permissions of one caller. Both methods reject with KvError. */
export interface TreeStore {
  range(request: RangeRequest): Promise<{ readonly result: RangeResult }>;
  txn(request: TxnRequest): Promise<{ readonly revision: number; readonly result: TxnResult }>;
}

/** An event and the store's revision at that moment. */
export interface Outcome {
  readonly event: KeyEvent;
  readonly index: number;
}

/** Reads a path and its parents at one revision. */
export async function readPath(
  store: TreeStore,
  path: string,
  serializable: boolean,
): Promise<PathState> {
  const reads: RangeRequest[] = [
    { ...childrenOf(path), limit: 1, keysOnly: true },
    ...lineageOf(path).map((each) => ({ key: nodeKey(each) })),
  ];
  const { revision, result } = await store.txn({
    compare: [],
    success: reads.map((read) => ({ type: "range", request: { ...read, serializable } })),
    failure: [],
  });
  const [child, ...found] = result.responses.map((response) =>
    response.type === "range" ? response.result.kvs[0] : undefined,
  );
  const lineage: StoredNode[] = [];
  for (const kv of found) {
    if (kv === undefined) break;
    lineage.push(readNode(kv));
  }
  return { path, revision, lineage, hasChildren: child !== undefined };
}

/** Serves a GET. Without `quorum` it reads this member's state, as etcd does. */
export async function getNode(store: TreeStore, request: KeyRequest): Promise<Outcome> {
  const state = await readPath(store, request.path, !request.quorum);
  const node = existing(state);
  const descendants = state.hasChildren ? await list(store, state, request.recursive) : [];
  return { event: { action: "get", node, descendants }, index: state.revision };
}

async function list(
  store: TreeStore,
  { path, revision }: PathState,
  recursive: boolean,
): Promise<StoredNode[]> {
  const nodes: StoredNode[] = [];
  let interval = recursive ? descendantsOf(path) : childrenOf(path);
  let bytes = 0;
  for (;;) {
    const page = { ...interval, revision, serializable: true, limit: PAGE_NODES };
    const { kvs, more } = (await store.range(page)).result;
    for (const kv of kvs) bytes += kv.key.length + kv.value.length;
    if (nodes.length + kvs.length > LISTING_NODES_MAX || bytes > LISTING_BYTES_MAX) {
      const limit = `${LISTING_NODES_MAX} nodes or ${LISTING_BYTES_MAX / 2 ** 20} MiB`;
      throw new V2Error(
        "bad-field",
        `${path} has more than ${limit}; list a subdirectory`,
        revision,
      );
    }
    nodes.push(...kvs.map(readNode));
    const last = kvs.at(-1);
    if (!more || last === undefined) return nodes;
    interval = { ...interval, key: Uint8Array.from([...last.key, 0]) };
    // Serializable reads resolve without I/O, and other requests need their turn.
    await new Promise(setImmediate);
  }
}

/** Serves a PUT, POST or DELETE. */
export async function writeNode(store: TreeStore, request: KeyRequest): Promise<Outcome> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const state = await readPath(store, request.path, false);
    const { compare, success, action, node, previous } = planWrite(request, state, Date.now());
    const { revision, result } = await store.txn({ compare, success, failure: [] });
    if (!result.succeeded) continue;
    const indexes = { modifiedIndex: revision, createdIndex: node.createdIndex ?? revision };
    return { event: { action, node: { ...node, ...indexes }, previous }, index: revision };
  }
  throw new KvError("too-many-requests", `too many concurrent changes of ${request.path}`);
}
