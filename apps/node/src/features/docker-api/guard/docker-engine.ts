// Requests to the machine's own Docker.
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { DockerError } from "../endpoints/call.js";
import type { Exchange } from "../endpoints/docker-api.js";

/**
 * Returns Docker's answer, or undefined if it is stopped or lacks the object. Any other failure
 * rejects, because a list without Docker's containers would pass for complete.
 */
export async function readDocker<T>(
  socketPath: string,
  path: string,
  signal: AbortSignal,
): Promise<T | undefined> {
  const request = httpRequest({ socketPath, path, agent: false, signal });
  const answered = once(request.on("error", () => undefined).end(), "response");
  const [response] = (await answered.catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT" && error.code !== "ECONNREFUSED") throw error;
    return [];
  })) as [IncomingMessage?];
  if (response === undefined) return undefined;

  const { statusCode = 502 } = response;
  const body = await json(response);
  if (statusCode === 200) return body as T;
  if (statusCode === 404) return undefined;
  throw new DockerError(statusCode, (body as { message: string }).message);
}

/** Passes a request to Docker, and its response back. The wrappers send no stream of exec this way. */
export async function passToDocker(
  socketPath: string,
  { request, response, signal }: Exchange,
): Promise<void> {
  const { method, url: path, headers } = request;
  const forwarded = httpRequest({ socketPath, method, path, headers, agent: false, signal });
  const answered = once(forwarded, "response");
  request.pipe(forwarded.on("error", () => undefined));
  const [answer] = (await answered) as [IncomingMessage];
  response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
  await pipeline(answer, response);
}
