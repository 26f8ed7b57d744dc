// A request that changes settings keeps those that it does not name, and null removes one.
import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../keys.js";
import { encodeRecord, type Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { readOrRefuse } from "../view/unreadable.js";
import { putOp, unchanged } from "./registry.js";

const ATTEMPTS = 10;

/** Some fields of settings. Those that are optional may be null. */
export type Change<T> = {
  readonly [K in keyof T]?: T[K] | undefined | (undefined extends T[K] ? null : never);
};

/** Returns the settings after a change. It replaces each field that it has as a whole. */
export function withChange<T extends object>(stored: T, change: NoInfer<Change<T>>): T {
  const named = Object.entries(change).filter(([, value]) => value !== undefined);
  const all = Object.entries({ ...stored, ...Object.fromEntries(named) });
  return Object.fromEntries(all.filter(([, value]) => value !== null)) as T;
}

/**
 * Stores the record that `next` derives from the present one, which is undefined the first time. If another
 * request changes it meanwhile, `next` runs again. Throws NodeError if the record is unreadable.
 */
export async function changeRecord<K extends keyof Records>(
  { store, keys, view }: { store: KeyValue; keys: RegistryKeys; view: ClusterView },
  kind: K,
  name: string,
  next: (stored: Records[K] | undefined) => Records[K] | Promise<Records[K]>,
): Promise<void> {
  const key = keys.of(kind, name);
  await view.refresh();
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const known = readOrRefuse(view, kind, name);
    const record = encodeRecord(kind, await next(known?.value));
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, known?.modRevision ?? 0)],
      success: [putOp(key, record)],
    });
    await view.reaches(revision);
    if (succeeded) return;
  }
  throw new NodeError("unit-differs", "cannot change the settings: too many concurrent changes", {
    reason: "contention",
    hint: "try again",
  });
}
