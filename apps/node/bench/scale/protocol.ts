/** The settings of one process of simulated machines. */
export interface GroupOptions {
  readonly indexes: readonly number[];
  /** `own` gives each machine a view; with `shared`, the process has one. */
  readonly views: "own" | "shared";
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
  /** The revision of the view that is furthest behind. */
  readonly revision: number;
  /** The longest delay of the process's event loop, in milliseconds. */
  readonly stallMs: number;
}
