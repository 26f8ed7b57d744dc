/** Marks a server as created by one request of one pool. Each value matches `[a-z0-9-]{1,40}`. */
export interface ServerTags {
  /** The cluster's ID. */
  readonly cluster: string;
  readonly pool: string;
  /** Unique for each call of {@link Provider.create}. */
  readonly request: string;
}

/**
 * - `starting`: being built or rebooted.
 * - `running`: powered on. Its daemon may not have joined yet.
 * - `stopped`: powered off, paused or suspended.
 * - `failed`: the provider has given up on it.
 * - `deleting`: its deletion was accepted and is not complete.
 */
export type ServerState = "starting" | "running" | "stopped" | "failed" | "deleting";

/** A server as its provider reports it. */
export interface Server {
  /** The provider's ID. */
  readonly id: string;
  readonly name: string;
  readonly tags: ServerTags;
  readonly state: ServerState;
  /** The provider's explanation of the state `failed`. */
  readonly fault?: string | undefined;
}

/** The argument of {@link Provider.create}. */
export interface ServerRequest {
  /** A DNS label. */
  readonly name: string;
  readonly tags: ServerTags;
  /** A cloud-config. It contains a join token, so it must appear in no log or error. */
  readonly userData: string;
}

/** The resources of one server. */
export interface ServerSize {
  readonly cpus: number;
  readonly memoryBytes: number;
}

/** The last argument of each call of a {@link Provider}. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
}

/**
 * Creates and deletes servers of one size. Calls reject with a `ProviderError`. They do not wait
 * for a rate limit and do not retry, except to renew an expired session: the caller backs off.
 */
export interface Provider {
  /** Checks the credentials and settings without changing anything, and returns the server size. */
  check(options?: CallOptions): Promise<ServerSize>;

  /**
   * Returns every server that has all three tags and this cluster and pool, in any order. It
   * rejects rather than return a partial list. A server is listed from the moment that `create`
   * resolves until its deletion is complete.
   */
  list(owner: Omit<ServerTags, "request">, options?: CallOptions): Promise<Server[]>;

  /**
   * Creates one server together with its tags, and does not wait for it to boot. This is not
   * idempotent: after the error `unavailable` or an abort, only `list` shows whether it exists.
   */
  create(request: ServerRequest, options?: CallOptions): Promise<Server>;

  /**
   * Starts to delete a server. Resolves if the server is already gone. Rejects with `invalid`, and
   * deletes nothing, if the server does not have these tags.
   */
  delete(server: Pick<Server, "id" | "tags">, options?: CallOptions): Promise<void>;
}

/** Whether two servers belong to the same request. */
export function hasSameTags(one: ServerTags, other: ServerTags): boolean {
  return one.cluster === other.cluster && one.pool === other.pool && one.request === other.request;
}
