import type { IncomingMessage } from "node:http";
import { ClientError } from "./errors.js";
import { limitSilence } from "./heartbeat.js";
import { reasonOf } from "./unreachable-hint.js";

/**
 * Yields the lines of a response body without their line endings, and closes the connection when
 * iteration ends. Rejects with `unreachable` if the connection is lost, or if a pending read gets
 * no data for `silenceMs`.
 *
 * @example
 * ```ts
 * const response = await connection.open({ method: "GET", path });
 * for await (const line of readLines(response)) console.log(line);
 * ```
 */
export async function* readLines(
  response: IncomingMessage,
  { silenceMs }: { readonly silenceMs?: number } = {},
): AsyncGenerator<string> {
  for await (const lines of readLineBatches(response, { silenceMs })) yield* lines;
}

/** Like {@link readLines}, but yields the lines that arrive together as one array. */
export async function* readLineBatches(
  response: IncomingMessage,
  { silenceMs }: { readonly silenceMs?: number | undefined } = {},
): AsyncGenerator<string[]> {
  let rest = "";
  for await (const chunk of readChunks<string>(response, response.setEncoding("utf8"), silenceMs)) {
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (lines.length > 0) yield lines;
  }
}

/** Yields the `chunks` of a response's body, with the limit and the errors of {@link readLines}. */
export async function* readChunks<Chunk>(
  response: IncomingMessage,
  chunks: AsyncIterable<Chunk>,
  silenceMs: number | undefined,
): AsyncGenerator<Chunk> {
  const startWaiting = (): Disposable | undefined =>
    silenceMs === undefined ? undefined : limitSilence(response, silenceMs);
  let limit = startWaiting();
  try {
    for await (const chunk of chunks) {
      limit?.[Symbol.dispose]();
      yield chunk;
      // Restart the timer only after yielding, so that a slow consumer does not cause a timeout.
      limit = startWaiting();
    }
  } catch (error) {
    const message = `the connection was lost: ${reasonOf(error as Error)}`;
    throw new ClientError("unreachable", message, { reason: "connection-lost", cause: error });
  } finally {
    limit?.[Symbol.dispose]();
    response.destroy();
  }
}
