import type { IncomingMessage, ServerResponse } from "node:http";

/** The idle time after which TCP probes for a dead client, in milliseconds. */
const PROBE_MS = 5_000;

/**
 * Leaves it to the client to close the connection after a streamed response, and discards what it
 * still sends. Node would close it once the kernel has the last byte. But the kernel drops a closed
 * connection's unsent bytes if more input arrives, or if the client reads nothing for minutes.
 */
export function letClientClose(response: ServerResponse): void {
  const { req: request } = response;
  const { socket } = request;
  socket.setKeepAlive(true, PROBE_MS);
  // Node's HTTP server has no option for this.
  socket.destroySoon = () => void socket.end();
  response.once("finish", () => discardBody(request));
}

/** Discards the rest of a request's body, also if a reader has stopped halfway. */
export function discardBody(request: IncomingMessage): IncomingMessage {
  return request.unpipe().removeAllListeners("readable").removeAllListeners("data").resume();
}
