import type {
  DashboardInfo,
  LoginLink,
  PutDashboard,
  PutDashboardResult,
} from "./api/dashboard.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Calls for access to the dashboard. */
export class DashboardClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the address at which other devices reach the dashboard. */
  info(options: CallOptions = {}): Promise<DashboardInfo> {
    return call(this.#connection, "GET /flotilla/v1/dashboard", options);
  }

  /** Serves the dashboard through ingress or the user's own proxy. It does not wait for the proxies or the certificate. */
  expose(body: PutDashboard, options: CallOptions = {}): Promise<PutDashboardResult> {
    return call(this.#connection, "PUT /flotilla/v1/dashboard", { ...options, body });
  }

  /** Removes the dashboard's host name, if it has one. */
  async unexpose(options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "DELETE /flotilla/v1/dashboard", options);
  }

  /** Creates a link that logs in once, with the role and project of this client. */
  createLink(options: CallOptions = {}): Promise<LoginLink> {
    return call(this.#connection, "POST /flotilla/v1/login-links", options);
  }
}
