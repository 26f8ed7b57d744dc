import type {
  PostResume,
  PostUpdate,
  PutUpdateChannel,
  ReleaseInfo,
  UpdateStatus,
} from "./api/updates.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";
import { readOutcome } from "./images.js";

/** Returns the advice for a failed update. A machine never retries a release that it has rolled back. */
export function failedUpdateHint({ machines }: Pick<UpdateStatus, "update" | "machines">): string {
  return machines.some(({ isRolledBack }) => isRolledBack)
    ? "run flotilla update rollback, or publish a fixed release under a new version and start that"
    : "run flotilla update rollback, or fix the cause and run flotilla update resume";
}

/** Calls for updates of Flotilla itself. */
export class UpdateClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the latest update, the machines' progress, and the releases, keys and channels. */
  status(options?: CallOptions): Promise<UpdateStatus> {
    return call(this.#connection, "GET /flotilla/v1/updates", options);
  }

  /** Trusts a public key in PEM to sign releases, and returns its ID. */
  async trust(pem: string, options?: CallOptions): Promise<string> {
    const input = { ...options, body: { pem } };
    return (await call(this.#connection, "POST /flotilla/v1/updates/keys", input)).id;
  }

  /** Stops trusting a key. */
  async distrust(id: string, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { id } };
    await call(this.#connection, "DELETE /flotilla/v1/updates/keys/:id", input);
  }

  /** Uploads a signed release file. */
  async publish(upload: AsyncIterable<Uint8Array>, options?: CallOptions): Promise<ReleaseInfo> {
    const request = { ...options, method: "POST", path: "/flotilla/v1/updates/releases", upload };
    return readOutcome(await this.#connection.open(request));
  }

  /** Starts an update, and returns at once. */
  start(body: PostUpdate, options?: CallOptions): Promise<UpdateStatus> {
    return call(this.#connection, "POST /flotilla/v1/updates/start", { ...options, body });
  }

  /** Lets no further machine begin. */
  pause(options?: CallOptions): Promise<UpdateStatus> {
    return call(this.#connection, "POST /flotilla/v1/updates/pause", options);
  }

  /** Continues a paused or failed update. */
  resume(body: PostResume = {}, options?: CallOptions): Promise<UpdateStatus> {
    return call(this.#connection, "POST /flotilla/v1/updates/resume", { ...options, body });
  }

  /** Starts to undo the latest update, and returns at once. `force` accepts a release whose capabilities are not known. */
  rollback({
    force,
    ...options
  }: CallOptions & { readonly force?: boolean } = {}): Promise<UpdateStatus> {
    const input = { ...options, query: force ? { force } : {} };
    return call(this.#connection, "POST /flotilla/v1/updates/rollback", input);
  }

  /** Makes a channel follow a server. */
  async follow(name: string, body: PutUpdateChannel, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { name }, body };
    await call(this.#connection, "PUT /flotilla/v1/updates/channels/:name", input);
  }

  /** Stops following. */
  async unfollow(name: string, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { name } };
    await call(this.#connection, "DELETE /flotilla/v1/updates/channels/:name", input);
  }
}
