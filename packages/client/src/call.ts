import { SILENCE_MS } from "./api/heartbeat.js";
import type { Route, Routes } from "./api/routes.js";
import type { Connection, Request } from "./connection.js";
import { ClientError } from "./errors.js";
import { readChunks } from "./lines.js";
import { repeatIfInterrupted } from "./outages.js";
import { pathOf, type Query } from "./path.js";

/** Options of every call. */
export interface CallOptions {
  readonly signal?: AbortSignal;
}

/** The parameters, query and body of a call to a route. */
export type Input<R extends Route> = CallOptions & {
  /** Values of the path's `:names`. */
  readonly parameters?: Readonly<Record<string, string>>;
  readonly query?: Query;
  readonly timeoutMs?: number;
  readonly accept?: number;
} & (Routes[R] extends { takes: infer Body } ? { readonly body: Body } : unknown);

/** The read-only requests of a deployment. They are POST only for their body. */
const READS_WITH_BODY: ReadonlySet<Route> = new Set<Route>([
  "POST /flotilla/v1/deployments/:name/images",
  "POST /flotilla/v1/deployments/:name/machines",
  "POST /flotilla/v1/deployments/:name/plan",
  "POST /flotilla/v1/docker-socket/plan",
  "POST /flotilla/v1/docker-volumes",
  "POST /flotilla/v1/docker-writers",
  "POST /flotilla/v1/own-paths/check",
  "POST /flotilla/v1/path-identity",
  "POST /flotilla/v1/projects/:name/check",
  "POST /flotilla/v1/upload-writes",
]);

/** Calls a route that returns JSON or nothing. A long read is repeated if its connection dies. */
export async function call<R extends Route>(
  connection: Connection,
  route: R,
  input: Input<R> | CallOptions = {},
): Promise<Routes[R]["gives"]> {
  const { parameters, query, ...rest } = input as Input<R> & { readonly body?: unknown };
  const method = route.slice(0, route.indexOf(" "));
  const path = pathOf(route, parameters, query);
  const isRead = method === "GET" || READS_WITH_BODY.has(route);
  const attempt = (): Promise<string> => fetchText(connection, { ...rest, method, path, isRead });
  const isLongRead = isRead && (rest.timeoutMs ?? 0) > SILENCE_MS;
  const text = await (isLongRead ? repeatIfInterrupted(attempt, input) : attempt());
  return text === "" ? null : JSON.parse(text);
}

/** Returns the body of a response. A change whose response breaks off must not count as unsent. */
async function fetchText(connection: Connection, request: Request): Promise<string> {
  const response = await connection.open(request);
  let text = "";
  try {
    const chunks = readChunks<string>(response, response.setEncoding("utf8"), SILENCE_MS);
    for await (const chunk of chunks) text += chunk;
    return text;
  } catch (error) {
    request.signal?.throwIfAborted();
    if (request.isRead || !ClientError.is(error)) throw error;
    throw new ClientError("uncertain", `${error.message}; the request may have been carried out`, {
      reason: error.reason,
      hint: "check the current state before you repeat it",
      cause: error,
    });
  }
}
