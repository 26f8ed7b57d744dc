// The store's results are views of its memory. A caller in this process gets copies, which it may change.
import type {
  DeleteRangeResult,
  KeyValuePair,
  PutResult,
  RangeResult,
  ResponseOp,
  TxnResult,
} from "@flotilla/kv-client";

export function copyPair(pair: KeyValuePair): KeyValuePair {
  const { createRevision, modRevision, version, lease } = pair;
  const key = new Uint8Array(pair.key);
  const value = new Uint8Array(pair.value);
  return { key, value, createRevision, modRevision, version, lease };
}

export function copyRange(result: RangeResult): RangeResult {
  return { ...result, kvs: result.kvs.map(copyPair) };
}

export function copyPut({ prevKv }: PutResult): PutResult {
  return { prevKv: prevKv && copyPair(prevKv) };
}

export function copyDelete({ deleted, prevKvs }: DeleteRangeResult): DeleteRangeResult {
  return { deleted, prevKvs: prevKvs.map(copyPair) };
}

export function copyTxn({ succeeded, responses }: TxnResult): TxnResult {
  return { succeeded, responses: responses.map(copyResponse) };
}

function copyResponse({ type, result }: ResponseOp): ResponseOp {
  switch (type) {
    case "range":
      return { type, result: copyRange(result) };
    case "put":
      return { type, result: copyPut(result) };
    case "delete":
      return { type, result: copyDelete(result) };
    case "txn":
      return { type, result: copyTxn(result) };
  }
}
