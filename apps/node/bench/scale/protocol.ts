/** The index of the machine that gets no units. */
export const BYSTANDER = 1;

/** Returns the --store-request-timeout that the manual recommends for a --machine-ttl. */
export const requestSecondsFor = (ttlSeconds: number): number => (ttlSeconds < 10 ? 5 : 15);

/** The settings of one process of simulated machines. */
export interface GroupOptions {
  readonly indexes: readonly number[];
  /** The URL of the manager's API. */
  readonly managerApi: string;
  /** The store's HOST:PORT. */
  readonly address: string;
  readonly isWorker: boolean;
  readonly ttlSeconds: number;
  readonly path: string;
}

/** Every request is answered with a {@link GroupStatus}. */
export type GroupRequest =
  | { readonly type: "start"; readonly options: GroupOptions }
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
  /** The longest delay of the process's event loop, in milliseconds. */
  readonly stallMs: number;
}
