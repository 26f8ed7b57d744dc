import { encode, Reader } from "@flotilla/kv-client/internal";
import { readLimitChange, writeLimitChange } from "../codec/prefix-limits.js";
import { keyBytes } from "../store/key-range.js";
import { LimitState } from "./limit-state.js";

/** Encodes the limits for a snapshot, as the changes that rebuild them. */
export function saveLimits(state: LimitState): readonly Uint8Array[] {
  return state
    .list()
    .map(({ range, limits }) => encode(writeLimitChange, { prefix: keyBytes(range.from), limits }));
}

/** Restores the state encoded by {@link saveLimits}. */
export function loadLimits(records: readonly Uint8Array[]): LimitState {
  const state = new LimitState();
  for (const record of records) state.set(readLimitChange(new Reader(record)));
  return state;
}
