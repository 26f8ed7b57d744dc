import type { ClusterInfo } from "@flotilla/client";
import type { Authorizer, KeyValue, MemberAdmin, StoreMember, StoreMemberInfo } from "@flotilla/kv";
import type { KeyValueClient } from "@flotilla/kv/client";
import type { Logger } from "pino";
import type { DataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";

/** Default request size limit of etcd, in bytes. */
export const REQUEST_BYTES: number = 1.5 * 2 ** 20;

/** A node's store, embedded or external. */
export interface NodeStore {
  readonly keyValue: KeyValue;
  /** Lists and changes the store's members. A worker may only list them. */
  readonly members: MemberAdmin;
  /** The member in this process; absent with an external store. */
  readonly member?: StoreMember;
  /** The connection to an external store. */
  readonly client?: KeyValueClient;
  /** This machine is a worker of the built-in CA, and writes only its own records. */
  readonly isWorker: boolean;
  /** The store is an etcd that others run, not the managers' store. It enforces no roles. */
  readonly isForeign: boolean;
  /** The maximum request size, in bytes. */
  readonly requestBytes: number;
  /** Describes the store for `/flotilla/v1/cluster`. */
  describe(): ClusterInfo["store"];
  /**
   * Rejects if this machine no longer receives the store's changes, even though its heartbeats
   * succeed.
   */
  follows(signal: AbortSignal): Promise<void>;
  /** Present if the store is embedded: see `StoreMember.leaseSilentMs`. */
  readonly leaseSilentMs?: (lease: bigint) => number | undefined;
  /** Returns why the store does not answer, if known. */
  whySilent(): string | undefined;
  /** Rejects when the node cannot continue. */
  readonly failed: Promise<never>;
  close(): Promise<void>;
}

/** Returns a store member as the API shows it. */
export function describeMember({
  name,
  clientUrls,
  learner,
}: StoreMemberInfo): ClusterInfo["store"]["members"][number] {
  return { name, clientUrls, ...(learner && { learner }) };
}

export interface OpenStoreOptions {
  readonly config: Config;
  readonly directory: DataDirectory;
  /** Limits the connections to an embedded store. */
  readonly authorizer: Authorizer;
  readonly isWorker: boolean;
  readonly isForeign: boolean;
  /** Returns the machine's present TTL. The default is `--machine-ttl`. */
  readonly ttlMs?: () => number;
  readonly log: Logger;
  /** Aborts when the node is told to stop. */
  readonly signal: AbortSignal;
}
