import type { Socket } from "node:net";
import type { KvError, StoreMemberInfo } from "@flotilla/kv-client";
import type { KeyRange } from "../store/key-range.js";

export type { KeyRange };

/**
 * Decides what each connection may do, in addition to etcd's users and roles. Requests of the
 * member's own process (`local`) are not subject to it.
 *
 * @example
 * ```ts
 * const readOnly: AccessPolicy = {
 *   reason: "this port is read-only",
 *   features: ["keys"],
 *   mayRead: () => true,
 *   mayPut: () => false,
 *   mayDelete: () => false,
 * };
 * const authorizer: Authorizer = {
 *   identify: async ({ listener }) => () => (listener === "peer" ? "full" : readOnly),
 * };
 * await using store = await startStore({ authorizer });
 * ```
 */
export interface Authorizer {
  /**
   * Called once per connection, before its first request. A rejection closes the connection. The
   * returned function gives the connection's access; if its result changes, the connection is closed.
   */
  identify(connection: IncomingConnection): Promise<(state: AppliedState) => Access>;
  /** Key prefixes on which access depends. Changes there and in the membership trigger a new check. */
  readonly dependsOn?: readonly string[];
  /**
   * Called when the client at `address` (`host:port`) requests a snapshot of the store. The returned
   * function is called at the end, with the error if the snapshot was refused or not sent whole.
   */
  onSnapshot?(address: string): (error?: KvError) => void;
  /**
   * Returns the reason to refuse the deletion of a range, if there is one. It applies to connections
   * with full access too, and to both branches of a transaction.
   */
  refuseDelete?(range: KeyRange): string | undefined;
}

/** A new connection to a member. */
export interface IncomingConnection {
  readonly listener: "client" | "peer";
  /** A `TLSSocket` after its handshake if the listener uses TLS. Do not read from it. */
  readonly socket: Socket;
}

/** The state that this member has applied. It may lag behind the leader, and is empty at first. */
export interface AppliedState {
  get(key: string): Uint8Array | undefined;
  members(): readonly StoreMemberInfo[];
}

/** Everything, or only what a policy allows. The peer port requires `full`. */
export type Access = "full" | AccessPolicy;

/**
 * Groups of requests that a policy can allow. All others need full access: compaction, snapshots,
 * hashes, defragmentation, and changes to alarms, users, limits, members and leadership.
 *
 * - `keys`: ranges, puts, deletes, transactions and watches.
 * - `leases`: grants, and any lease whose keys the caller may all delete.
 * - `lease-ids`: choosing the ID of a new lease.
 * - `locks`: the lock and election services.
 * - `status`: endpoint status, the lists of members and alarms, and the HTTP status routes.
 * - `login`: authenticating as one of etcd's users.
 */
export type AccessFeature = "keys" | "leases" | "lease-ids" | "locks" | "status" | "login";

/**
 * Limits a connection. Keys are strings of one character per byte (latin1). A request is refused
 * as a whole if any part of it is, including transaction branches that would not run.
 */
export interface AccessPolicy {
  /** Explains the limits in errors. Two policies with the same reason count as the same. */
  readonly reason: string;
  readonly features: readonly AccessFeature[];
  mayRead(range: KeyRange): boolean;
  mayPut(key: string, value: Uint8Array): boolean;
  mayDelete(range: KeyRange): boolean;
  /** Further ranges whose revisions, versions and leases a transaction may compare. Their values stay closed. */
  mayCompareRevisions?(range: KeyRange): boolean;
  /** Keys inside readable ranges whose values read as empty. They cannot be compared or sorted by. */
  readonly masked?: readonly string[];
  /** Only this policy limits the connection: etcd's users and roles do not apply to it. */
  readonly isExemptFromRoles?: boolean;
}
