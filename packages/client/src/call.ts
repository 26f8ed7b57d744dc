import type { Route, Routes } from "./api/routes.js";
import { type Connection, readText } from "./connection.js";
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
  "POST /flotilla/v1/deployments/:name/machines",
  "POST /flotilla/v1/deployments/:name/plan",
  "POST /flotilla/v1/docker-socket/plan",
  "POST /flotilla/v1/docker-volumes",
  "POST /flotilla/v1/docker-writers",
  "POST /flotilla/v1/own-paths/check",
  "POST /flotilla/v1/path-identity",
  "POST /flotilla/v1/projects/:name/check",
]);

/** Calls a route that returns JSON or nothing. */
export async function call<R extends Route>(
  connection: Connection,
  route: R,
  input: Input<R> | CallOptions = {},
): Promise<Routes[R]["gives"]> {
  const { parameters, query, ...rest } = input as Input<R> & { readonly body?: unknown };
  const method = route.slice(0, route.indexOf(" "));
  const path = pathOf(route, parameters, query);
  const request = { ...rest, method, path, ...(READS_WITH_BODY.has(route) && { isRead: true }) };
  const text = await readText(await connection.open(request));
  return text === "" ? null : JSON.parse(text);
}
