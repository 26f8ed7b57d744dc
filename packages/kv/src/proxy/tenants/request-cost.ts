import type { Bytes, LeaseId, RequestOp } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";

/** The store keeps old versions by their number, so this bounds the size of a tenant's history. */
export const REQUEST_BYTES_MAX: number = 16 * 1024;
/** In a whole transaction, including nested ones and comparisons. */
const OPS_MAX = 128;
/** Each range can return all of the tenant's data. */
const RANGES_MAX = 4;

/** The work that a request causes in the store. */
export interface RequestCost {
  /** One for the request, and one for each KiB of it. */
  readonly tokens: number;
  /** It reads, compares or deletes more than single keys. */
  readonly hasRanges: boolean;
  /** The leases that it attaches keys to. */
  readonly leases: ReadonlySet<LeaseId>;
}

/**
 * Measures a request of `bytes` bytes, each of whose keys grows by `prefixBytes`. Throws KvError
 * `request-too-large` or `too-many-ops`.
 */
export function costOf(request: RequestOp, bytes: number, prefixBytes: number): RequestCost {
  const leases = new Set<LeaseId>();
  let [ops, ranges] = [0, 0];
  const count = (keys: { readonly key: Bytes; readonly rangeEnd?: Bytes }): void => {
    ops++;
    if ((keys.rangeEnd?.length ?? 0) > 0) ranges++;
  };
  const visit = (op: RequestOp): void => {
    if (op.type === "txn") {
      op.request.compare.forEach(count);
      [...op.request.success, ...op.request.failure].forEach(visit);
      return;
    }
    count(op.request);
    if (op.type === "put" && op.request.lease) leases.add(op.request.lease);
  };
  visit(request);
  if (ops > OPS_MAX || ranges > RANGES_MAX) throw new KvError("too-many-ops");
  const size = bytes + ops * prefixBytes;
  if (size > REQUEST_BYTES_MAX) throw new KvError("request-too-large");
  return { tokens: 1 + leases.size + size / 1024, hasRanges: ranges > 0, leases };
}
