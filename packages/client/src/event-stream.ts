import type { IncomingMessage } from "node:http";
import type { ClusterEvent, EventsQuery } from "./api/events.js";
import { SILENCE_MS } from "./api/heartbeat.js";
import type { Connection } from "./connection.js";
import { readLines } from "./lines.js";
import { pathOf } from "./path.js";
import { resumed } from "./resumed.js";

/**
 * Streams the cluster's events. After a lost connection, it resumes after the last event on any
 * node, without gaps or duplicates. Rejects with `compacted` if that revision is no longer
 * available.
 */
export function readEvents(
  connection: Connection,
  query: EventsQuery,
  signal: AbortSignal | undefined,
): AsyncGenerator<ClusterEvent> {
  let last: string | undefined;
  async function* open(): AsyncGenerator<ClusterEvent | undefined> {
    const { after, back, ...rest } = query;
    const begin = last === undefined ? { after, back } : { after: Number(last) };
    const path = pathOf("GET /flotilla/v1/events", {}, { ...rest, ...begin });
    const response = await connection.open({ method: "GET", path, signal });
    yield undefined;
    for await (const { id, data } of readMessages(response)) {
      last = id ?? last;
      yield data === "" ? undefined : (JSON.parse(data) as ClusterEvent);
    }
  }
  return resumed({ open, endless: query.follow !== false, signal });
}

interface Message {
  readonly id: string | undefined;
  readonly data: string;
}

/**
 * Parses the subset of server-sent events (HTML Standard, 9.2.6) that nodes send: one `data` line
 * each.
 */
async function* readMessages(response: IncomingMessage): AsyncGenerator<Message> {
  let id: string | undefined;
  let data = "";
  for await (const line of readLines(response, { silenceMs: SILENCE_MS })) {
    if (line.startsWith("id: ")) id = line.slice(4);
    else if (line.startsWith("data: ")) data = line.slice(6);
    else if (line === "") {
      yield { id, data };
      id = undefined;
      data = "";
    }
  }
}
