// The heartbeats of long requests. A client takes a connection without them for dead.
import type { IncomingMessage, ServerResponse } from "node:http";
import { HEARTBEAT_MS, HEARTBEAT_OPTION } from "@flotilla/client/internal";

/** Options of {@link keepAlive}. */
export interface KeepAliveOptions {
  /** Writes one heartbeat. Default: an empty line. */
  readonly beat?: () => void;
  readonly intervalMs?: number | undefined;
}

/** Tells whether a client has asked for heartbeats until the response begins. */
export function wantsHeartbeats({ headers }: IncomingMessage): boolean {
  return headers.connection?.includes(HEARTBEAT_OPTION) === true;
}

/**
 * Sends `102 Processing` until the response begins, if the client has asked for that. The first one
 * is sent at once, and tells the client to expect more.
 */
export function beatUntilResponse(response: ServerResponse): void {
  if (!wantsHeartbeats(response.req)) return;
  response.writeProcessing();
  const timer = setInterval(() => {
    if (!response.headersSent) return response.writeProcessing();
    clearInterval(timer);
    // `writeHead` keeps the headers until the first byte of the body, which may be late.
    if (!response.writableEnded) response.flushHeaders();
  }, HEARTBEAT_MS);
  response.once("close", () => clearInterval(timer));
}

/** Writes heartbeats into a streamed body until it is disposed. A reader that lags gets none. */
export function keepAlive(response: ServerResponse, options: KeepAliveOptions = {}): Disposable {
  const { beat = () => response.write("\n"), intervalMs = HEARTBEAT_MS } = options;
  const timer = setInterval(() => {
    const isOpen = response.headersSent && !response.writableEnded;
    if (isOpen && response.writableLength === 0) beat();
  }, intervalMs);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
