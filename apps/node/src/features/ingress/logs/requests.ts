import { posix } from "node:path";
import type { IngressRequest } from "@flotilla/client";
import { wildcardOf } from "../../../wildcard.js";
import type { Route } from "../route-table.js";

/** A line of Caddy's access log. */
interface LogLine {
  readonly ts: number;
  readonly request: Readonly<Partial<Record<string, string>>>;
  readonly user_id?: string;
  readonly duration: number;
  readonly size: number;
  readonly status: number;
}

/** Clients choose these texts, so their length is limited. */
const TEXT_MAX = 1_000;

/** Reads a line of the access log. Returns undefined if it is damaged. */
export function readRequest(line: string, machine: string): IngressRequest | undefined {
  try {
    const { ts, request, user_id: user = "", duration, size, status } = JSON.parse(line) as LogLine;
    const { client_ip, remote_ip = "", method = "", host = "", uri = "" } = request;
    // With Caddy before 2.8, the client behind a trusted proxy is in place of the user.
    const forwarded = user.startsWith(":") ? user.slice(1) : undefined;
    return {
      time: Math.round(ts * 1_000),
      machine,
      client: forwarded ?? client_ip ?? remote_ip,
      ...(user !== "" && forwarded === undefined && { user }),
      method,
      host: host.slice(0, TEXT_MAX).toLowerCase().replace(/:\d+$/, ""),
      path: uri.length > TEXT_MAX ? `${uri.slice(0, TEXT_MAX - 1)}…` : uri,
      // Caddy logs 0 if no handler wrote anything, and then sends 200.
      status: status || 200,
      bytes: size,
      durationMs: Math.round(duration * 1e6) / 1_000,
    };
  } catch {
    return undefined;
  }
}

/** Returns a function that finds the route that now serves a request. */
export function routeFinder(
  routes: readonly Route[],
): (request: Pick<IngressRequest, "host" | "path">) => Route | undefined {
  const byHost = Map.groupBy(routes, ({ rule }) => rule.host);
  return ({ host, path }) => {
    const decoded = path.replace(/%([0-7][\da-f])/gi, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
    const cleaned = posix.normalize(`/${decoded}/`).toLowerCase();
    return [host, wildcardOf(host)]
      .flatMap((name) => byHost.get(name) ?? [])
      .find(({ rule }) => rule.path === "/" || cleaned.startsWith(`${rule.path.toLowerCase()}/`));
  };
}

/** Drops the requests from before a route's host and units were its project's. Another one served them. */
export function sinceOwned(
  requests: readonly IngressRequest[],
  routes: readonly Route[],
  ownedSince: (kind: "unit" | "host", name: string) => number,
): IngressRequest[] {
  const find = routeFinder(routes);
  return requests.filter((request) => {
    const route = find(request);
    if (route === undefined || request.time < ownedSince("host", route.rule.host)) return false;
    return route.claims.some(({ unit }) => request.time >= ownedSince("unit", unit));
  });
}
