import type { KeyValue, KeyValuePair, RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../../state/keys.js";
import { unchanged } from "../../state/writes/registry.js";

/** The result of {@link findRecord}. */
export interface EarlierRecord {
  /** Undefined if no lease holds a record of the machine. */
  readonly known: KeyValuePair | undefined;
  /** False if there is no record, or if the machine was marked as down. */
  readonly isRegistered: boolean;
}

/**
 * Reads a machine's record in one request, even if the machine was marked as down. Such a machine may only
 * be partitioned, and then runs its fenced units until its lease ends.
 */
export async function findRecord(
  store: KeyValue,
  keys: RegistryKeys,
  machine: string,
  signal: AbortSignal,
): Promise<EarlierRecord> {
  const key = keys.machine(machine);
  // `RefusedWrites` takes the first branch for a write, so that one must not name the record.
  const success = read(keys.of("markedDown", machine));
  const request = { compare: [unchanged(key, 0)], success, failure: read(key) };
  const { succeeded: isMissing, responses } = await store.txn(request, { signal });
  const [response] = responses;
  const known = response?.type === "range" ? response.result.kvs[0] : undefined;
  return { known, isRegistered: !isMissing };
}

function read(key: string): RequestOp[] {
  return [{ type: "range", request: { key: Buffer.from(key) } }];
}
