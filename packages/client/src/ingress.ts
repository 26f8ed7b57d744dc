import type { AcmeSettings, IngressInfo } from "./api/ingress.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Calls for ingress. */
export class IngressClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Returns the routes, proxies and ACME settings. */
  info(options: CallOptions = {}): Promise<IngressInfo> {
    return call(this.connection, "GET /flotilla/v1/ingress", options);
  }

  /** Replaces the ACME settings. `{}` turns ACME off. */
  async setAcme(settings: AcmeSettings, options: CallOptions = {}): Promise<void> {
    await call(this.connection, "PUT /flotilla/v1/ingress/acme", { ...options, body: settings });
  }
}
