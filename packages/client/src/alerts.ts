import type { AlertReceiver, PutAlertReceiver } from "./api/alerts.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** The node waits for the cluster key or for the receiver, in milliseconds. */
const SLOW_MS = 40_000;

/** Calls for alerts. */
export class AlertClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Lists the receivers. */
  list(options: CallOptions = {}): Promise<AlertReceiver[]> {
    return call(this.#connection, "GET /flotilla/v1/alerts", options);
  }

  /** Adds a receiver. */
  add(name: string, body: PutAlertReceiver, options: CallOptions = {}): Promise<AlertReceiver> {
    const input = { ...options, parameters: { name }, body, timeoutMs: SLOW_MS };
    return call(this.#connection, "PUT /flotilla/v1/alerts/:name", input);
  }

  /** Removes a receiver. */
  async remove(name: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name } };
    await call(this.#connection, "DELETE /flotilla/v1/alerts/:name", input);
  }

  /** Sends a test message. The result has an `error` if the receiver did not accept it. */
  test(name: string, options: CallOptions = {}): Promise<{ error?: string }> {
    const input = { ...options, parameters: { name }, timeoutMs: SLOW_MS };
    return call(this.#connection, "POST /flotilla/v1/alerts/:name/test", input);
  }
}
