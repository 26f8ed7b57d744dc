import type { RegistryKeys } from "../../state/keys.js";
import type { Records } from "../../state/records.js";
import type { Versioned } from "../../state/view/cluster-view.js";

/** A key as a migration has read it, and what becomes of it. */
export type Edit = {
  readonly key: string;
  /** The edit applies only while the key has this revision. 0 means that it must not exist. */
  readonly modRevision: number;
} & (
  | { readonly type: "put"; readonly value: string }
  | { readonly type: "delete" }
  /** The other edits of its change depend on this key. */
  | { readonly type: "keep" }
);

/** Edits that apply together or not at all. At most ten, and together they must fit into one request. */
export type Change = readonly Edit[];

/** A record as it is stored, without the `upgrades` of any migration. */
export interface StoredRecord<K extends keyof Records> extends Versioned<Records[K]> {
  readonly key: string;
  /** The key below the kind's folder. */
  readonly name: string;
}

/** Reads the store for a migration. */
export interface MigrationSource {
  readonly keys: RegistryKeys;
  /** Yields the records of a kind, except those that are damaged or have a newer format. */
  records<K extends keyof Records>(kind: K): AsyncIterable<StoredRecord<K>>;
  /** Returns undefined if the record is missing, damaged or has a newer format. */
  record<K extends keyof Records>(kind: K, name: string): Promise<StoredRecord<K> | undefined>;
}

/** By kind: returns a record in its new shape, or the same object if it has that shape. */
export type Upgrades = {
  readonly [K in keyof Records]?: (record: Records[K], name: string) => Records[K];
};

/** One step from a version of the stored data to the next. Its number is its position in `MIGRATIONS`. */
export interface Migration {
  /** Completes "cannot", in logs and findings. */
  readonly task: string;
  /** The stored format of its results. Set it only if the releases before it would misread them. */
  readonly format?: number;
  /** Changes of single records. Every view also applies them as it reads, so no code sees the old shape. */
  readonly upgrades?: Upgrades;
  /** Yields the other changes that the data still needs, with each key at most once. None if it needs none. */
  changes?(source: MigrationSource): AsyncIterable<Change>;
}
