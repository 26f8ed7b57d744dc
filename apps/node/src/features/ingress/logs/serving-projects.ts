// A request's line in the log does not name its route, and the routes may have changed since. So the
// name of each host's logger, which the line has, lists the projects that served that host.
import { createHash } from "node:crypto";
import { wildcardOf } from "../../../wildcard.js";
import type { Route } from "../route-table.js";

const LOGGER = /"logger":"http\.log\.access\.([\da-f-]+)"/;

/** Returns the name of each host's logger. The units outside all Compose projects count as one project. */
export function loggerNames(routes: readonly Route[]): Map<string, string> {
  const byHost = Map.groupBy(routes, ({ rule }) => rule.host);
  const names = new Map<string, string>();
  for (const [host, own] of byHost) {
    const isWhole = own.some(({ rule }) => rule.path === "/");
    const wider = isWhole ? [] : (byHost.get(wildcardOf(host)) ?? []);
    const ids = [...own, ...wider].map(({ project = "" }) =>
      createHash("sha256").update(project).digest("hex").slice(0, 8),
    );
    names.set(host, [...new Set(ids)].sort().join("-"));
  }
  return names;
}

/** Tells whether a project that served a line's host at the time has left it. `names` are today's. */
export function isOfFormerProject(
  line: string,
  host: string,
  names: ReadonlyMap<string, string>,
): boolean {
  const present = (names.get(host) ?? names.get(wildcardOf(host)) ?? "").split("-");
  const earlier = LOGGER.exec(line)?.[1]?.split("-") ?? [];
  return earlier.some((id) => !present.includes(id));
}
