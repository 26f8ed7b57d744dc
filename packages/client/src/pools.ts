import type { PoolInfo, PutPool, PutPoolSize, RemovePoolQuery } from "./api/pools.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** The node has 60 s to check the settings with the provider. */
const CREATE_MS = 70_000;

/** Calls for machine pools. */
export class PoolClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Lists the pools with their machines. */
  list(options: CallOptions = {}): Promise<PoolInfo[]> {
    return call(this.#connection, "GET /flotilla/v1/pools", options);
  }

  /** Creates a pool, and does not wait for its machines. Rejects with `pool-conflict` if it exists. */
  create(name: string, body: PutPool, options: CallOptions = {}): Promise<PoolInfo> {
    const input = { ...options, parameters: { name }, body, timeoutMs: CREATE_MS };
    return call(this.#connection, "PUT /flotilla/v1/pools/:name", input);
  }

  /** Changes the limits of a pool. */
  scale(name: string, body: PutPoolSize, options: CallOptions = {}): Promise<PoolInfo> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "PUT /flotilla/v1/pools/:name/size", input);
  }

  /** Starts to remove a pool. Rejects with `pool-conflict` if one of its machines must be kept. */
  async remove(
    name: string,
    { signal, ...query }: RemovePoolQuery & CallOptions = {},
  ): Promise<void> {
    const input = { ...(signal && { signal }), parameters: { name }, query };
    await call(this.#connection, "DELETE /flotilla/v1/pools/:name", input);
  }
}
