// Prints all that a machine's certificate gets from a manager, as JSON by source. Run it on that machine's host.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

/** The program's one argument, as JSON. */
export interface Reads {
  readonly tls: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
  readonly api: string;
  readonly store: string;
  /** The first line of the request for the feed. */
  readonly opening: object;
  /** Keys to read, and to watch from the first revision. One that ends with a slash is a prefix. */
  readonly keys: readonly string[];
  /** Paths of the API, which are read for a caller with the role `admin`. */
  readonly paths: readonly string[];
}

const { tls, api, store, opening, keys, paths }: Reads = JSON.parse(process.argv[2] ?? "");
const [ca, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file));

/** Returns the lines of a stream up to the first that matches `last`. */
async function stream(method: string, url: string, body: object, last: RegExp): Promise<string> {
  const headers = { "transfer-encoding": "chunked" };
  const outgoing = request(url, { ca, cert, key, method, headers, agent: false });
  outgoing.write(`${JSON.stringify(body)}\n`);
  // The feed ends with its request, and a watch does not.
  if (method === "POST") outgoing.end();
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  const lines: string[] = [];
  const reader = createInterface(response);
  for await (const line of reader) {
    lines.push(line);
    if (last.test(line)) break;
  }
  reader.close();
  outgoing.destroy();
  return lines.join("\n");
}

async function ask(url: string, body?: object): Promise<string> {
  const headers = { "flotilla-read-as": "admin" };
  const outgoing = request(url, { ca, cert, key, headers, method: body ? "POST" : "GET" });
  const [response] = await once(outgoing.end(body && JSON.stringify(body)), "response");
  return await text(response);
}

function rangeOf(name: string): object {
  const end = name.endsWith("/") && { range_end: btoa(name.replace(/\/$/, "0")) };
  return { key: btoa(name), ...end };
}

function decoded(answer: string): string {
  return answer.replaceAll(/"value":"([^"]*)"/g, (_, value: string) => atob(value));
}

const seen: Record<string, string> = {
  feed: await stream("GET", `${api}/flotilla/v1/local/feed`, opening, /^\{/),
};
for (const path of paths) seen[`GET ${path}`] = await ask(api + path);
for (const name of keys) {
  const range = decoded(await ask(`${store}/v3/kv/range`, rangeOf(name)));
  seen[`range ${name}`] = range;
  if (!/\/(units|rollouts)\//.test(name)) continue;
  const watch = { create_request: { ...rangeOf(name), start_revision: 1 } };
  const events = await stream("POST", `${store}/v3/watch`, watch, /events|cancel|error/);
  seen[`watch ${name}`] = decoded(events);
}
process.stdout.write(JSON.stringify(seen));
