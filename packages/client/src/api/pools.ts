/** The largest `max` of a pool. */
export const POOL_MACHINES_MAX = 200;

/** A provider's settings, such as the image and flavor. Every user who may read the cluster sees them. */
export type ProviderSettings = Readonly<Record<string, string | readonly string[]>>;

/** A request to create a pool, or with `replace` to change it. The defaults apply only to a new pool. */
export interface PutPool {
  /** `local` or `openstack`. */
  readonly provider: string;
  /** The {@link ProviderSettings} to set. Null removes one. */
  readonly settings?: Readonly<Record<string, string | readonly string[] | null>>;
  /** The provider's credentials. They are stored as a secret, and no route returns them. */
  readonly credentials?: string;
  /** The fewest machines. Default: 0. */
  readonly min?: number;
  /** The most machines. Default: `min`, and at least 1. */
  readonly max?: number;
  /** Labels of the machines, in addition to `pool=NAME`. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** SSH public keys to authorize on the machines. */
  readonly sshKeys?: readonly string[];
  /** For a stock image with cloud-init: Flotilla's archive with Node, which each machine installs. Null removes it. */
  readonly archive?: { readonly url: string; readonly sha256: string } | null;
  /** How long units must wait before a machine is added, in milliseconds. Default: 10 s. */
  readonly addDelayMs?: number;
  /** How long a machine must be idle before it is removed, in milliseconds. Default: 10 min. */
  readonly idleMs?: number;
  /** How long a new server may take to join, in milliseconds. Default: 15 min. */
  readonly joinTimeoutMs?: number;
  /** How long a machine must be down before it is deleted, in milliseconds. Default: 10 min. */
  readonly downTimeoutMs?: number;
  /** Change the given settings of an existing pool, and keep the others. Its machines keep running. */
  readonly replace?: boolean;
}

/** New limits for a pool. An absent one is unchanged. */
export interface PutPoolSize {
  readonly min?: number;
  readonly max?: number;
}

/** Options for removing a pool. */
export interface RemovePoolQuery {
  /** Delete no server. The machines stay in the cluster as ordinary machines. */
  readonly keepServers?: boolean;
}

/**
 * - `creating`: the request is recorded, and the provider has not confirmed a server.
 * - `joining`: the server exists.
 * - `ready`: the machine has joined. It may be down.
 * - `draining`: its units move to other machines.
 * - `stopping`: its remaining units are being stopped.
 * - `deleting`: it is locked out, and its server is being deleted.
 * - `abandoned`: no server appeared. If one still does, it is deleted.
 */
export type PoolMachineState =
  "creating" | "joining" | "ready" | "draining" | "stopping" | "deleting" | "abandoned";

/** A machine of a pool. */
export interface PoolMachineInfo {
  /** The name of both the server and the machine. */
  readonly name: string;
  readonly state: PoolMachineState;
  /** Why it entered this state. */
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
  /** The provider's ID of the server. */
  readonly server?: string;
  /** The machine's ID, once it has joined. */
  readonly machine?: string;
  readonly up: boolean;
  /** Why it does not count as idle. */
  readonly keptBecause?: string;
}

/** A failure that delays a pool. */
export interface PoolProblem {
  /** `quota`, `rate-limit`, `authentication`, `invalid`, `unavailable`, or `boot` if a server did not join. */
  readonly code: string;
  readonly message: string;
  readonly hint?: string;
  /** The time of the next attempt, in milliseconds since the epoch. */
  readonly retryAt: number;
}

/** A machine pool. */
export interface PoolInfo {
  readonly name: string;
  readonly provider: string;
  readonly settings: ProviderSettings;
  /** The name of the secret with the credentials. */
  readonly secret?: string;
  readonly min: number;
  readonly max: number;
  readonly metadata: Readonly<Record<string, string>>;
  /** The pool is being removed. */
  readonly removing: boolean;
  /** Oldest first. */
  readonly machines: readonly PoolMachineInfo[];
  readonly problems: readonly PoolProblem[];
}

/** The routes for machine pools. A request that a pool's state forbids fails with `pool-conflict`. */
export interface PoolRoutes {
  /** Lists the pools with their machines, by name. */
  "GET /flotilla/v1/pools": { role: "read"; gives: PoolInfo[] };
  /** Creates a pool, after checking its settings and credentials with the provider. */
  "PUT /flotilla/v1/pools/:name": { role: "admin"; takes: PutPool; gives: PoolInfo };
  /** Changes the limits of a pool. */
  "PUT /flotilla/v1/pools/:name/size": { role: "admin"; takes: PutPoolSize; gives: PoolInfo };
  /** Starts to remove a pool. It stays listed until its servers are deleted. */
  "DELETE /flotilla/v1/pools/:name": { role: "admin"; query: RemovePoolQuery; gives: null };
}
