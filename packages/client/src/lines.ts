import type { IncomingMessage } from "node:http";
import { ClientError } from "./errors.js";
import { reasonOf } from "./unreachable-hint.js";

/**
 * The lines of a body as they come, without their ends; the connection ends with the reading. Rejects with
 * `unreachable` where it breaks, or nothing comes for `silenceMs` although it is waited for.
 *
 * @example
 * ```ts
 * for await (const line of readLines(await connection.open({ method: "GET", path }))) console.log(line);
 * ```
 */
export async function* readLines(
  response: IncomingMessage,
  { silenceMs }: { readonly silenceMs?: number } = {},
): AsyncGenerator<string> {
  const startWaiting = (): NodeJS.Timeout | undefined => {
    if (silenceMs === undefined) return undefined;
    const silent = new Error(`no data received for ${silenceMs / 1_000} s`);
    return setTimeout(() => response.destroy(silent), silenceMs);
  };
  let patience = startWaiting();
  let rest = "";
  try {
    for await (const chunk of response.setEncoding("utf8") as AsyncIterable<string>) {
      clearTimeout(patience);
      const lines = (rest + chunk).split("\n");
      rest = lines.pop() ?? "";
      yield* lines;
      // Only now: a slow reader is no silent node.
      patience = startWaiting();
    }
  } catch (error) {
    const message = `the connection was lost: ${reasonOf(error as Error)}`;
    throw new ClientError("unreachable", message, { cause: error });
  } finally {
    clearTimeout(patience);
    response.destroy();
  }
}
