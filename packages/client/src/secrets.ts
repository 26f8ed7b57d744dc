import type { Connection } from "./connection.js";

/** Calls for secrets and config files. */
export class SecretClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }
}
