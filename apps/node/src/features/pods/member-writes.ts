// Every transaction that writes a pod also writes its containers, so no reader sees one without the other.

import { isOneOf } from "@flotilla/internal";
import {
  type KeyValue,
  KvError,
  type RequestOp,
  type TxnRequest,
  type TxnResult,
} from "@flotilla/kv";
import { podNameOf } from "@flotilla/units/internal";
import type { RegistryKeys } from "../../state/keys.js";
import { decodeRecord, encodeRecord, textOf } from "../../state/records.js";
import { nextFile } from "../../state/units/next-file.js";
import { type GuardedWrite, nested } from "../../state/writes/guarded-writes.js";
import { destroyOps, putOp, unchanged } from "../../state/writes/registry.js";
import { overriding } from "../../store/observed-store.js";
import { withLimitOf } from "../../store/txn-limit.js";
import {
  type ContainerChange,
  containerChanges,
  formerContainers,
  type PodRecords,
  type PodSource,
} from "./container-records.js";
import { confirmations } from "./container-state.js";

/** The parts of the daemon that {@link withPodMembers} uses. */
export interface MemberSource extends PodSource {
  readonly keys: RegistryKeys;
}

/** The changes of one pod in a transaction. */
interface PodWrite extends PodRecords {
  readonly isDestroyed?: boolean;
  /** The list of operations that writes its file, or else its desired state. Its containers join that list. */
  readonly branch: readonly RequestOp[];
}

/**
 * Returns a store that adds the records of a pod's containers to each transaction that writes the pod. A
 * record that the transaction writes itself is left to it.
 */
export function withPodMembers(store: KeyValue, source: MemberSource): KeyValue {
  const txn: KeyValue["txn"] = async (request, options) => {
    const success = withMemberOps(request.success, source);
    if (success === request.success) return store.txn(request, options);
    try {
      return asRequested(await store.txn({ ...request, success }, options), request);
    } catch (error) {
      // The store has applied nothing. The leader's controller adds the containers that do not fit.
      if (!KvError.is(error) || !isOneOf(error.code, ["too-many-ops", "request-too-large"]))
        throw error;
      return store.txn(request, options);
    }
  };
  return withLimitOf(store, overriding(store, { txn }));
}

/** Returns the writes of the records that a container lacks. */
export function containerOps(
  { name, file, desired }: ContainerChange,
  { keys, view }: MemberSource,
): RequestOp[] {
  const ops: RequestOp[] = [];
  if (file) ops.push(putOp(keys.unit(name), encodeRecord("unit", nextFile(view, name, file))));
  if (desired) ops.push(putOp(keys.desired(name), encodeRecord("desired", desired)));
  return ops;
}

/**
 * Adds the writes of the containers to a transaction's operations. They join the nested transaction that
 * writes their pod, and so depend on the same conditions. Returns `ops` itself if there are none.
 */
function withMemberOps(ops: readonly RequestOp[], source: MemberSource): readonly RequestOp[] {
  const pods = findPodWrites(ops, source.keys);
  if (pods.size === 0) return ops;

  // No transaction may change a key twice, so the first operation on each key wins.
  const taken = new Set(changedKeys(ops));
  const takeKey = (op: RequestOp): boolean => {
    const [key = ""] = changedKeys([op]);
    const isFree = !taken.has(key);
    taken.add(key);
    return isFree;
  };

  // Collect the new writes by the identity of the list that they join.
  const added = new Map<readonly RequestOp[], GuardedWrite[]>();
  for (const [pod, write] of pods) {
    const members = memberWrites(pod, write, source)
      .map(({ compare, success }) => ({ compare, success: success.filter(takeKey) }))
      .filter(({ success }) => success.length > 0);
    if (members.length === 0) continue;
    const compare = otherRecordUnchanged(pod, write, source);
    added.getOrInsert(write.branch, []).push({ compare, success: nested(members) });
  }

  // Copy the tree of operations, with the new writes at the end of their lists.
  const extend = (branch: readonly RequestOp[]): RequestOp[] => [
    ...branch.map((op) =>
      op.type === "txn"
        ? { ...op, request: { ...op.request, success: extend(op.request.success) } }
        : op,
    ),
    ...nested(added.get(branch) ?? []),
  ];
  return added.size === 0 ? ops : extend(ops);
}

/** Returns the changes of each pod in a list of operations, and in the nested transactions among them. */
function findPodWrites(
  branch: readonly RequestOp[],
  keys: RegistryKeys,
  found: Map<string, PodWrite> = new Map(),
): Map<string, PodWrite> {
  for (const op of branch) {
    if (op.type === "txn") findPodWrites(op.request.success, keys, found);
    if (op.type !== "put" && op.type !== "delete") continue;

    const key = textOf(op.request.key);
    const pod = key.slice(key.lastIndexOf("/") + 1);
    if (podNameOf(pod) === undefined || pod.includes("@.")) continue;

    const known = found.get(pod);
    if (key === keys.unit(pod) && op.type === "delete") {
      found.set(pod, { branch, isDestroyed: true });
    } else if (key === keys.unit(pod) && op.type === "put") {
      found.set(pod, { ...known, branch, file: decodeRecord("unit", op.request.value) });
    } else if (key === keys.desired(pod) && op.type === "put") {
      found.set(pod, { branch, ...known, desired: decodeRecord("desired", op.request.value) });
    }
  }
  return found;
}

/** Returns the writes that remove a pod's former containers, and bring the others in line with it. */
function memberWrites(pod: string, write: PodWrite, source: MemberSource): GuardedWrite[] {
  const { keys, view } = source;
  const always = (success: RequestOp[]): GuardedWrite => ({ compare: [], success });
  const former = write.file || write.isDestroyed ? formerContainers(pod, write.file, source) : [];
  const removals = former.map((name) => always(destroyOps(keys, name)));
  if (write.isDestroyed) return removals;

  const changes = containerChanges(pod, source, write);
  const confirmed = (write.desired ? confirmations(pod, source) : []).map(([name, record]) => ({
    compare: [unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0)],
    success: [putOp(keys.desired(name), encodeRecord("desired", record))],
  }));
  return [
    ...removals,
    ...changes.map((change) => always(containerOps(change, source))),
    ...confirmed,
  ];
}

/**
 * Returns the condition that the pod's other record is unchanged, if a transaction writes only one of its
 * file and its desired state. The containers' records follow from both, and the view may be outdated.
 */
function otherRecordUnchanged(
  pod: string,
  { file, desired, isDestroyed }: PodWrite,
  { keys, view }: MemberSource,
): GuardedWrite["compare"] {
  if (isDestroyed || (file && desired)) return [];
  return file
    ? [unchanged(keys.desired(pod), view.desired.get(pod)?.modRevision ?? 0)]
    : [unchanged(keys.unit(pod), view.units.get(pod)?.modRevision ?? 0)];
}

function changedKeys(ops: readonly RequestOp[]): string[] {
  return ops.flatMap((op) => {
    if (op.type === "txn") return changedKeys(op.request.success);
    return op.type === "range" ? [] : textOf(op.request.key);
  });
}

/** Removes the responses to the added operations, which come last in each branch. */
function asRequested<Result extends TxnResult>(
  result: Result,
  { success }: Pick<TxnRequest, "success">,
): Result {
  if (!result.succeeded) return result;
  const responses = result.responses.slice(0, success.length).map((response, index) => {
    const op = success[index];
    if (response.type !== "txn" || op?.type !== "txn") return response;
    return { ...response, result: asRequested(response.result, op.request) };
  });
  return { ...result, responses };
}
