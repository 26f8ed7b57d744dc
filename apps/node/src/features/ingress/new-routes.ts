import { hasOtherLogin } from "./protection.js";
import { exposes, partOf, type Route, type RouteRule, routeFor, routeName } from "./route-table.js";

/**
 * Gives each new route of an unfinished deployment the wider route that had its requests. That one's backends
 * serve it while its own service has none, as when that has just been added, or has failed to start.
 * `newRoutesOf` returns the names of a project's new routes. It is a pure function.
 */
export function withFormerRoutes(
  routes: readonly Route[],
  newRoutesOf: (project: string) => readonly string[],
): Route[] {
  return routes.map((route) => {
    const { project, rule, closed } = route;
    if (project === undefined || closed !== undefined) return route;
    if (!newRoutesOf(project).includes(routeName(rule))) return route;

    const others = routes.filter((other) => other !== route);
    const wider = routeFor(others, rule);
    const former = wider && partOf(project, wider);
    if (former === undefined) return route;

    // A host name can take the requests of several of a wildcard's paths, each with its own protection.
    const takesOtherPaths = others.some((other) => {
      const place = { host: rule.host, path: other.rule.path };
      return (
        other !== wider && routeFor(routes, place) === route && routeFor(others, place) === other
      );
    });
    const admitsOthers = exposes(former.rule, route) || hasOtherLogin(former.rule, rule);
    const isSafe = !takesOtherPaths && !admitsOthers;
    return isSafe && forwardAlike(rule, former.rule) ? { ...route, former } : route;
  });
}

/** Tells whether a backend gets the same request through either rule. */
function forwardAlike(a: RouteRule, b: RouteRule): boolean {
  const strippedBy = ({ strip, stripPath, path }: RouteRule): string =>
    strip ? (stripPath ?? path) : "/";
  const isProxied = a.redirect === undefined && b.redirect === undefined;
  return isProxied && a.protocol === b.protocol && strippedBy(a) === strippedBy(b);
}
