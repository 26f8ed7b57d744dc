import { Buffer } from "node:buffer";
import { posix } from "node:path";
import type { Compare, RequestOp } from "@flotilla/kv-client";
import { V2Error } from "./errors.js";
import {
  type Action,
  childrenOf,
  descendantsOf,
  expiryKey,
  lineageOf,
  type NodeRecord,
  nodeKey,
  REMOVAL_KEY,
  ROOT,
  type StoredNode,
} from "./layout.js";
import type { KeyRequest } from "./request.js";

/** The state along a path at one revision. */
export interface PathState {
  readonly path: string;
  readonly revision: number;
  /** The nodes that exist on the path, from the top. The root is not among them. */
  readonly lineage: readonly StoredNode[];
  readonly hasChildren: boolean;
}

/** A write as a transaction that succeeds only if the state that it was planned on still applies. */
export interface Plan {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly action: Action;
  /** The node after the write, or the one that is removed. */
  readonly node: NodeRecord & { readonly path: string };
  readonly previous: StoredNode | undefined;
}

/** Returns the node at the path, if there is one. Throws V2Error if a parent is a file. */
export function find({ path, lineage, revision }: PathState): StoredNode | undefined {
  const last = lineage.at(-1) ?? ROOT;
  if (last.path === path) return last;
  if (last.value !== undefined) throw new V2Error("not-directory", last.path, revision);
  return undefined;
}

/** As {@link find}, but throws V2Error naming the first missing component. */
export function existing(state: PathState): StoredNode {
  const node = find(state);
  if (node !== undefined) return node;
  throw new V2Error("not-found", missingPaths(state)[0] ?? state.path, state.revision);
}

/** Decides a PUT, POST or DELETE as etcd's v2 store does. Pure; throws V2Error. */
export function planWrite(request: KeyRequest, state: PathState, now: number): Plan {
  const { method, dir, refresh, prevExist, ttlSeconds } = request;
  const { path, revision } = state;
  const expires = ttlSeconds === undefined ? undefined : now + ttlSeconds * 1000;
  const fresh = { value: dir ? undefined : request.value, expires };
  if (method === "POST") return planAppend(state, fresh);
  if (path === "/") throw new V2Error("root-read-only", "/", revision);
  const isConditional = request.prevIndex > 0 || request.prevValue !== "";
  if (method === "DELETE") {
    if (!isConditional) return planDelete(request, state);
    matchingFile(request, state);
    return planRemoval(state, "compareAndDelete");
  }
  if (prevExist === false) {
    if (find(state) !== undefined) throw new V2Error("exists", path, revision);
    return planPut(state, "create", fresh);
  }
  if (!isConditional && prevExist === undefined) {
    const node = refresh ? existing(state) : find(state);
    if (node !== undefined && node.value === undefined)
      throw new V2Error("not-file", path, revision);
    const value = refresh && !dir ? node?.value : fresh.value;
    return planPut(state, "set", { value, expires }, refresh);
  }
  const node = isConditional ? matchingFile(request, state) : existing(state);
  const isDirectory = node.value === undefined;
  if (isDirectory && request.value !== "") throw new V2Error("not-file", path, revision);
  const value = refresh || isDirectory ? node.value : request.value;
  const record = { value, expires, createdIndex: node.createdIndex };
  return planPut(state, isConditional ? "compareAndSwap" : "update", record, refresh);
}

/** Removes an existing node with everything below it. */
export function planRemoval(state: PathState, action: Action): Plan {
  const node = existing(state);
  const success: RequestOp[] = [
    { type: "delete", request: descendantsOf(node.path) },
    remove(nodeKey(node.path)),
  ];
  // The expiry entries of descendants stay until they are due.
  if (node.expires !== undefined) success.push(remove(expiryKey(node.expires, node.path)));
  if (action !== "delete") success.push(put(REMOVAL_KEY, action));
  return { compare: [unchanged(node)], success, action, node, previous: node };
}

function planDelete({ dir, recursive }: KeyRequest, state: PathState): Plan {
  const { path, revision, hasChildren } = state;
  const plan = planRemoval(state, "delete");
  if (plan.node.value !== undefined || recursive) return plan;
  if (!dir) throw new V2Error("not-file", path, revision);
  if (hasChildren) throw new V2Error("not-empty", path, revision);
  const empty: Compare = { ...childrenOf(path), target: "version", result: "equal", revision: 0 };
  return { ...plan, compare: [...plan.compare, empty] };
}

/** Creates an in-order key. It fails if a later name was committed first, so names sort by commit. */
function planAppend(state: PathState, record: NodeRecord): Plan {
  const next = state.revision + 1;
  const path = posix.join(state.path, String(next).padStart(20, "0"));
  // Throws if the directory is a file.
  find({ ...state, path });
  const plan = planPut({ ...state, path }, "create", record);
  const later = { key: nodeKey(path), rangeEnd: nodeKey(posix.join(state.path, "0001")) };
  const isLast: Compare = { ...later, target: "create", result: "less", revision: next };
  return { ...plan, compare: [...plan.compare, isLast] };
}

function planPut(state: PathState, action: Action, record: NodeRecord, isSilent = false): Plan {
  const { path, lineage } = state;
  const previous = find(state);
  const missing = missingPaths(state);
  // A node exists only if all its parents do, so the boundary between the two stands for the path.
  const compare = [
    ...lineage.slice(-1),
    ...missing.slice(0, 1).map((absent) => ({ path: absent, modifiedIndex: 0 })),
  ].map(unchanged);
  const success = missing.slice(0, -1).map((parent) => put(nodeKey(parent), "{}"));
  success.push(put(nodeKey(path), JSON.stringify({ ...record, ...(!isSilent && { action }) })));
  if (previous?.expires !== record.expires) {
    if (previous?.expires !== undefined) success.push(remove(expiryKey(previous.expires, path)));
    if (record.expires !== undefined) success.push(put(expiryKey(record.expires, path), ""));
  }
  return { compare, success, action, node: { ...record, path }, previous };
}

/** Returns the file at the path if it matches `prevValue` and `prevIndex`. */
function matchingFile({ prevValue, prevIndex }: KeyRequest, state: PathState): StoredNode {
  const node = existing(state);
  const { value, modifiedIndex } = node;
  if (value === undefined) throw new V2Error("not-file", state.path, state.revision);
  const mismatches = [
    ...(prevValue === "" || prevValue === value ? [] : [`[${prevValue} != ${value}]`]),
    ...(prevIndex === 0 || prevIndex === modifiedIndex
      ? []
      : [`[${prevIndex} != ${modifiedIndex}]`]),
  ];
  if (mismatches.length === 0) return node;
  throw new V2Error("compare-failed", mismatches.join(" "), state.revision);
}

function missingPaths({ path, lineage }: PathState): string[] {
  return lineageOf(path).slice(lineage.length);
}

/** The condition that a node was last written at this index; 0 if it does not exist. */
export function unchanged(node: Pick<StoredNode, "path" | "modifiedIndex">): Compare {
  return { key: nodeKey(node.path), target: "mod", result: "equal", revision: node.modifiedIndex };
}

function put(key: Buffer, value: string): RequestOp {
  return { type: "put", request: { key, value: Buffer.from(value) } };
}

function remove(key: Buffer): RequestOp {
  return { type: "delete", request: { key } };
}
