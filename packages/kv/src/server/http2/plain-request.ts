import { Buffer } from "node:buffer";
import type { AccessPolicy } from "../../access/types.js";
import { type StatusHandler, statusResponse } from "../client-port/status-handler.js";
import { encodeHeaders } from "./hpack/encoder.js";
import { NO_TRAILERS, type ServerStream } from "./server-stream.js";

/** Answers a GET or HEAD request on an HTTP/2 stream. A request body is discarded. */
export async function serveStatus(
  stream: ServerStream,
  handler: StatusHandler,
  policy: AccessPolicy | undefined,
): Promise<void> {
  const ignore = (): void => {};
  const data = (chunk: Buffer): void => stream.consumed(chunk.length);
  stream.handler = { data, ended: ignore, drained: ignore, closed: ignore };
  const { method, path } = stream.headers;
  const { status, headers, body } = await statusResponse(handler, { method, url: path }, policy);
  stream.respond(encodeHeaders({ ":status": String(status), ...headers }));
  if (method !== "HEAD") stream.write(Buffer.from(body));
  stream.end(NO_TRAILERS);
}
