import { createHash } from "node:crypto";

/** The index of the machine that gets no units. */
export const BYSTANDER = 1;

/** IDs are as long and as scattered as real ones. */
export function machineIdOf(index: number): string {
  return createHash("sha256").update(String(index)).digest("hex").slice(0, 32);
}

/** The settings of one process of simulated machines. */
export interface GroupOptions {
  readonly indexes: readonly number[];
  /** A join token for workers. */
  readonly token: string;
  /** The port in the machines' addresses. Nothing listens there. */
  readonly unusedPort: number;
  /** HOST:PORT, unless the store is embedded. */
  readonly etcdAddress: string | undefined;
  /** `--machine-ttl`, if it is set. */
  readonly ttlSeconds: number | undefined;
  readonly path: string;
}

/** Every request is answered with a {@link GroupStatus}. */
export type GroupRequest =
  | { readonly type: "join"; readonly options: GroupOptions }
  | { readonly type: "start" }
  | { readonly type: "kill"; readonly indexes: readonly number[] }
  | { readonly type: "status" };

/** The state of a process's live machines. */
export interface GroupStatus {
  /** Units that the store is known to show as active on these machines. */
  readonly active: number;
  /** The most units that a view has beyond its machine's own. */
  readonly foreignUnits: number;
  /** The bytes of records that the manager has sent to the machine without units. */
  readonly bystanderBytes: number;
  /** The longest time that a machine has gone without an answered heartbeat, in milliseconds. */
  readonly silenceMs: number;
  /** The longest present TTL. */
  readonly ttlSeconds: number;
  /** The machines that follow the whole store instead of a feed. */
  readonly followingStore: number;
  /** The longest delay of the process's event loop, in milliseconds. */
  readonly stallMs: number;
}
