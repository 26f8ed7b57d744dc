import type { StoreMemberInfo } from "@flotilla/kv-client";

/** The cluster recorded in a directory created by `etcdctl snapshot restore`. */
export interface RestoredCluster {
  /** The member that owns the directory. */
  readonly memberId: bigint;
  /** All initial members. */
  readonly members: readonly Pick<StoreMemberInfo, "id" | "peerUrls">[];
}

/** The snapshot to restore at a member's first start. */
export interface RestoreOptions {
  /**
   * Path to a snapshot of this store or of etcd 3.4 or 3.5, or to a copy of etcd's database file.
   */
  readonly from: string;
  /** Accepts a file without a trailing SHA-256, such as a copied database. */
  readonly skipHashCheck?: boolean;
  /**
   * Raises the revision by this amount and marks all earlier ones as compacted. Clients that saw
   * writes after the snapshot then get `compacted` instead of seeing a revision twice.
   */
  readonly bumpRevision?: number;
  /** The member's identity and peers, as returned by `etcdDatabase`. Overrides `initialCluster`. */
  readonly cluster?: RestoredCluster;
}

/** Describes a snapshot file. */
export interface SnapshotStatus {
  /** CRC-32C of all names, keys and values, as `etcdctl snapshot status` computes it. */
  readonly hash: number;
  readonly revision: number;
  /** Number of entries in all buckets. */
  readonly totalKey: number;
  readonly totalSize: number;
}
