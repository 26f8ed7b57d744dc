// Requests to the machine's own Docker.
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { Exchange } from "../endpoints/docker-api.js";

const READ_MS = 10_000;

/** Returns Docker's answer, or undefined if it refuses the request, is stopped or hangs. */
export async function readDocker<T>(socketPath: string, path: string): Promise<T | undefined> {
  try {
    const signal = AbortSignal.timeout(READ_MS);
    const request = httpRequest({ socketPath, path, agent: false, signal });
    const [response] = (await once(request.end(), "response")) as [IncomingMessage];
    request.on("error", () => undefined);
    const body = await json(response);
    return response.statusCode === 200 ? (body as T) : undefined;
  } catch {
    return undefined;
  }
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
