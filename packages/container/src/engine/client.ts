import { type IncomingMessage, request } from "node:http";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { ContainerError } from "../errors.js";

const TIMEOUT_MS = 60_000;

/** Options of a request. Without a signal, it fails after a minute. */
export interface CallOptions {
  readonly json?: object;
  readonly archive?: AsyncIterable<Uint8Array>;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls the Docker Engine API on a unix socket and returns the response's body. Paths have no API
 * version, because no version is served by both old and current engines.
 *
 * @throws ContainerError "engine-unreachable", "not-found" for status 404, or "engine-refused".
 */
export async function callEngine(
  socketPath: string,
  method: "GET" | "POST" | "DELETE",
  path: string,
  { json, archive, signal = AbortSignal.timeout(TIMEOUT_MS) }: CallOptions = {},
): Promise<string> {
  const headers = { "content-type": archive ? "application/x-tar" : "application/json" };
  const { status, body } = await new Promise<IncomingMessage>((resolve, reject) => {
    const outgoing = request({ socketPath, method, path, headers, signal, agent: false }, resolve);
    outgoing.on("error", reject);
    if (archive) pipeline(Readable.from(archive), outgoing).catch(reject);
    else outgoing.end(json && JSON.stringify(json));
  })
    .then(async (response) => ({ status: response.statusCode ?? 0, body: await text(response) }))
    .catch((cause: NodeJS.ErrnoException) => {
      const reason = signal.aborted
        ? "no response in time"
        : (REASONS[cause.code ?? ""] ?? cause.message);
      const message = `cannot reach the Docker Engine at ${socketPath}: ${reason}`;
      throw new ContainerError("engine-unreachable", message, { cause });
    });
  if (status < 300) return body;
  const message = `the Docker Engine refused: ${errorIn(body) ?? `status ${status}`}`;
  throw new ContainerError(status === 404 ? "not-found" : "engine-refused", message);
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "the socket does not exist",
  ECONNREFUSED: "connection refused",
  EACCES: "permission denied",
};

/** The message of an error response, or of an error in a stream of progress reports. */
export function errorIn(body: string): string | undefined {
  const quoted = /"(?:message|error)":("(?:[^"\\]|\\.)+")/.exec(body)?.[1];
  return quoted && (JSON.parse(quoted) as string);
}

/** A rejection handler that turns status 404 into undefined. */
export function ifMissing(error: unknown): undefined {
  if (ContainerError.is(error) && error.code === "not-found") return undefined;
  throw error;
}
