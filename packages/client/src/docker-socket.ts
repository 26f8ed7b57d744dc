import type {
  DockerSocketInfo,
  DockerSocketSettings,
  DockerSocketUser,
  PostDockerSocketGrant,
  PostDockerSocketPlan,
} from "./api/docker-socket.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Calls for the Docker socket that containers mount. */
export class DockerSocketClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the cluster's setting, and the units that mount the socket. */
  get(options: CallOptions = {}): Promise<DockerSocketInfo> {
    return call(this.#connection, "GET /flotilla/v1/docker-socket", options);
  }

  /** Changes the setting. It applies to each container from its next start. */
  async set(body: DockerSocketSettings, options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "PUT /flotilla/v1/docker-socket", { ...options, body });
  }

  /** Gives a right to a service. It applies at once, also to running containers. */
  async grant(body: PostDockerSocketGrant, options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "POST /flotilla/v1/docker-socket/grant", { ...options, body });
  }

  /** Takes a right away. Rejects with `not-found` unless it was granted. */
  async revoke(body: PostDockerSocketGrant, options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "POST /flotilla/v1/docker-socket/revoke", { ...options, body });
  }

  /** Returns the access that unit files would get. It changes nothing. */
  plan(body: PostDockerSocketPlan, options: CallOptions = {}): Promise<DockerSocketUser[]> {
    return call(this.#connection, "POST /flotilla/v1/docker-socket/plan", { ...options, body });
  }
}
