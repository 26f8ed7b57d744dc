import { createServer, type IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Exchange } from "../endpoints/docker-api.js";
import { CONNECTIONS_MAX } from "./files.js";

/**
 * In milliseconds. Docker never closes an idle connection, and some clients fail a request that meets
 * such a close.
 */
const TIMES = { headersTimeout: 60_000, requestTimeout: 0, keepAliveTimeout: 0 };

/** Returns the HTTP server of one socket. `handle` must not throw. */
export function dockerServer(handle: (exchange: Omit<Exchange, "caller">) => void): Server {
  const server = createServer(TIMES, (request, response) => {
    const { socket } = request;
    const gone = new AbortController();
    const abort = (): void => gone.abort();
    socket.once("end", abort);
    response.on("error", abort).once("close", () => {
      socket.off("end", abort);
      if (!response.writableFinished) abort();
    });
    handle({ request, response, signal: gone.signal });
  });
  // As with Docker, a client such as `nc` may close its side and still get an answer, but no stream.
  Object.assign(server, { httpAllowHalfOpen: true, maxConnections: CONNECTIONS_MAX });
  return server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
    const gone = new AbortController();
    socket.on("error", () => undefined).once("close", () => gone.abort());
    socket.once("finish", () => socket.destroy());
    // Even an empty chunk starts reading, at which Node discards a body that has no reader yet.
    if (head.length > 0) socket.unshift(head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.on("error", () => undefined).once("finish", () => socket.end());
    handle({ request, response, upgraded: socket, signal: gone.signal });
  });
}
