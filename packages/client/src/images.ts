import type { Connection } from "./connection.js";

/** Calls for container images. */
export class ImageClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }
}
