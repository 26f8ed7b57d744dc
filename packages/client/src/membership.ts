import type { Connection } from "./connection.js";

/** Calls for join tokens, certificates and machine roles. */
export class MembershipClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }
}
