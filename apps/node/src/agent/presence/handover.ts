import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { isThere, putOp } from "../../state/writes/registry.js";
import type { OwnRecord } from "./own-record.js";

/** Seconds that a machine stays registered without a flotillad during a handover. */
export const HANDOVER_SECONDS = 60;

/** The arguments of {@link moveToHandoverLease}. */
export interface Handover {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly record: OwnRecord;
  /** The TTL of the new lease, which nobody renews. */
  readonly seconds: number;
  /** Reattaches the machine's other keys to the new lease. */
  readonly move: (lease: bigint) => Promise<void>;
  /** Aborts when the present lease expires. */
  readonly signal: AbortSignal;
}

/**
 * Moves the machine's keys to a new lease, and its record last. Resolves to the milliseconds for which
 * they remain valid. Rejects if the cluster has marked the machine as down meanwhile.
 */
export async function moveToHandoverLease(handover: Handover): Promise<number> {
  const { store, keys, record, seconds, move, signal } = handover;
  const sent = performance.now();
  const { id } = await store.leaseGrant(seconds, { signal });
  await move(id);

  const key = keys.machine(record.value.id);
  const value = encodeRecord("machine", { ...record.value, handedOver: true });
  const result = await store.txn(
    { compare: [isThere(key)], success: [putOp(key, value, id)] },
    { signal },
  );
  if (!result.succeeded) throw new NodeError("failed", "the cluster marked this machine as down");
  return seconds * 1_000 - (performance.now() - sent);
}
