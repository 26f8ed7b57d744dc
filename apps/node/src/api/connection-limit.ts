import type { Server } from "node:net";
import type { Logger } from "pino";

/** A flood of connections must not flood the log. */
const REPORT_MS = 1_000;

/** Closes the connections beyond `limit`, and logs their number once a second. */
export function limitConnections(server: Server, limit: number, log: Pick<Logger, "warn">): void {
  let closed = 0;
  const report = (): void => {
    log.warn({ closed, limit }, "the API closed new connections, because too many are open");
    closed = 0;
  };
  server.maxConnections = limit;
  server.on("drop", () => {
    if (closed++ === 0) setTimeout(report, REPORT_MS).unref();
  });
}
