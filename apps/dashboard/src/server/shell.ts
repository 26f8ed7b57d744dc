import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { SHELL_MESSAGE_BYTES_MAX, SHELL_PATH } from "../shell-protocol.js";
import type { OpenExec } from "./exec-call.js";
import { relayShell } from "./shell-relay.js";

/**
 * Handles a server's `upgrade` event for the WebSocket of the dashboard's shell. It accepts only
 * pages of the same origin, and grants nothing itself: `openExec` gets the page's token to check.
 * The shell ends when the socket is destroyed. `publicOrigin` is the server's origin behind a proxy,
 * which may change the `Host` header.
 */
export async function serveShell(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  openExec: OpenExec,
  publicOrigin?: string,
): Promise<void> {
  // The HTTP server no longer handles this socket's errors.
  socket.on("error", () => socket.destroy());
  const { origin, host } = request.headers;
  if (request.url !== SHELL_PATH) return refuse(socket, "404 Not Found");
  const ownOrigins = [`https://${host}`, `http://${host}`, publicOrigin];
  if (origin === undefined || !ownOrigins.includes(origin)) return refuse(socket, "403 Forbidden");

  const { WebSocketServer } = await import("ws");
  const server = new WebSocketServer({ noServer: true, maxPayload: SHELL_MESSAGE_BYTES_MAX });
  server.handleUpgrade(request, socket, head, (page) => relayShell(page, openExec));
}

function refuse(socket: Duplex, status: string): void {
  const response = `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.end(response, () => socket.destroy());
}
