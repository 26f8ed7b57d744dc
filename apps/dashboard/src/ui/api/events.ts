import type { ClusterEvent, EventsQuery } from "@flotilla/client";
import { open } from "./http.js";

/** The server sends a keep-alive every 15 s. */
const SILENCE_MS = 20_000;

/**
 * Reads the event stream in batches until it ends, fails or falls silent. EventSource cannot send
 * an Authorization header.
 */
export async function* readEvents(
  query: EventsQuery,
  signal: AbortSignal,
): AsyncGenerator<ClusterEvent[]> {
  const silent = new AbortController();
  let watchdog = setTimeout(() => silent.abort(), SILENCE_MS);
  try {
    const response = await open("GET /flotilla/v1/events", {
      query: { ...query },
      signal: AbortSignal.any([signal, silent.signal]),
    });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(watchdog);
      watchdog = setTimeout(() => silent.abort(), SILENCE_MS);
      const lines = (rest + chunk.value).split("\n");
      rest = lines.pop() ?? "";
      yield lines
        .filter((line) => line.startsWith("data: "))
        .map((line) => JSON.parse(line.slice(6)));
    }
  } finally {
    clearTimeout(watchdog);
    silent.abort();
  }
}
