/**
 * A record is present, absent or unreadable. The view's maps have only the present ones, so a name that
 * they lack is no evidence for a deletion:
 *
 * - A clean-up that depends on one record asks `view.lookup`, acts only on `absent`, and puts the lookup's
 *   `unchanged` into its transaction.
 * - A clean-up that depends on nothing referring to its object waits until `view.canReadAll()`. Its
 *   transaction has `view.noneNewer` for the kinds that can refer to it, or a claim fence.
 */
import type { Compare } from "@flotilla/kv";
import type { Records } from "../records.js";
import type { Versioned } from "./record-cache.js";

/** A record whose value is damaged or has a newer format. */
export interface UnreadableRecord {
  readonly kind: keyof Records;
  readonly name: string;
  /** Its key below the cluster's prefix, such as `desired/web.service`. */
  readonly key: string;
  /** The stored value, for workers that may be able to read it. */
  readonly text: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** The view's knowledge of one record. */
export type Lookup<T> = {
  /** Makes a transaction fail if the store has another answer by then. */
  readonly unchanged: Compare;
} & (
  | { readonly type: "present"; readonly record: Versioned<T> }
  | { readonly type: "absent" }
  | { readonly type: "unreadable"; readonly record: UnreadableRecord }
);
