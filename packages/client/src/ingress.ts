import type {
  IngressAddress,
  IngressInfo,
  IngressLog,
  IngressLogQuery,
  IngressSettings,
  PutAcmeSettings,
  PutIngressAddress,
} from "./api/ingress.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** The node waits up to 15 s for the log of each machine. */
const LOGS_MS = 25_000;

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

  /** Changes the given ACME settings. `{}` turns ACME off. */
  async setAcme(settings: PutAcmeSettings, options: CallOptions = {}): Promise<void> {
    await call(this.connection, "PUT /flotilla/v1/ingress/acme", { ...options, body: settings });
  }

  /** Changes the given settings of all proxies. */
  async setSettings(body: IngressSettings, options: CallOptions = {}): Promise<void> {
    await call(this.connection, "PUT /flotilla/v1/ingress/settings", { ...options, body });
  }

  /** Reads the access logs of all machines. To follow them, repeat the call with the answer's cursor. */
  logs(query: IngressLogQuery = {}, options: CallOptions = {}): Promise<IngressLog> {
    return call(this.connection, "GET /flotilla/v1/ingress/logs", {
      timeoutMs: LOGS_MS,
      ...options,
      query: { ...query },
    });
  }

  /** Lists the floating addresses with their holders. */
  addresses(options: CallOptions = {}): Promise<IngressAddress[]> {
    return call(this.connection, "GET /flotilla/v1/ingress/addresses", options);
  }

  /** Adds a floating address, or changes the given settings. It does not wait for a holder. */
  async addAddress(
    address: string,
    body: PutIngressAddress = {},
    options: CallOptions = {},
  ): Promise<void> {
    const input = { ...options, parameters: { address }, body };
    await call(this.connection, "PUT /flotilla/v1/ingress/addresses/:address", input);
  }

  /** Removes a floating address. Rejects with `not-found` if the cluster does not have it. */
  async removeAddress(address: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { address } };
    await call(this.connection, "DELETE /flotilla/v1/ingress/addresses/:address", input);
  }
}
