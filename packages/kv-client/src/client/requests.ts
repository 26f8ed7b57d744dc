import { KvError } from "../api/errors.js";
import type {
  Bytes,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../api/types.js";
import type { LeaseGrantRequest } from "../codec/index.js";
import type {
  BytesLike,
  KeySelector,
  LeaseGrantOptions,
  PutOptions,
  RangeOptions,
  Transaction,
} from "./key-value.js";
import { toBytes, toInterval } from "./keys.js";

/** Builds the request for {@link KeyValue.range}. */
export function rangeRequest(key: BytesLike, options: RangeOptions = {}): RangeRequest {
  const { signal: _signal, prefix: _prefix, rangeEnd: _rangeEnd, ...rest } = options;
  return { ...rest, ...toInterval(key, options) };
}

export function putRequest(
  key: BytesLike,
  value: BytesLike,
  { signal: _signal, ...options }: PutOptions = {},
): PutRequest {
  return { ...options, key: toBytes(key), value: toBytes(value) };
}

export function deleteRequest(
  key: BytesLike,
  options: KeySelector & { readonly prevKv?: boolean } = {},
): DeleteRangeRequest {
  const interval = toInterval(key, options);
  return options.prevKv === undefined ? interval : { ...interval, prevKv: options.prevKv };
}

export function leaseGrantRequest(
  ttlSeconds: number,
  { id = 0n, exact = false }: LeaseGrantOptions = {},
): LeaseGrantRequest {
  const ttl = exact ? Math.round(ttlSeconds * 1000) / 1000 : Math.ceil(ttlSeconds);
  // A non-finite TTL would be encoded as 0 and granted as the minimum.
  if (!Number.isFinite(ttl)) {
    throw new KvError(
      "invalid-options",
      `the lease TTL must be a number of seconds, not ${ttlSeconds}`,
    );
  }
  return { ttl, id, exact };
}

export function txnRequest(transaction: Transaction): TxnRequest {
  const { compare, success, failure = [] } = transaction;
  return {
    compare: compare.map(inBytes),
    success: success.map(opInBytes),
    failure: failure.map(opInBytes),
  };
}

function opInBytes(op: RequestOp): RequestOp {
  if (op.type === "txn") return { ...op, request: txnRequest(op.request) };
  return { ...op, request: inBytes(op.request) } as RequestOp;
}

/** Converts strings from untyped callers to bytes. They would otherwise be encoded as zeros. */
function inBytes<T extends { readonly key: Bytes }>(given: T): T {
  const changed: Record<string, unknown> = { ...given };
  for (const name of ["key", "value", "rangeEnd"]) {
    if (typeof changed[name] === "string") changed[name] = toBytes(changed[name]);
  }
  return changed as T;
}
