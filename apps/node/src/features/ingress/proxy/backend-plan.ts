import type { IngressBackend } from "@flotilla/client";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { covers, isProtected } from "../protection.js";
import { isRevoked } from "../revoked-routes.js";
import { type Route, routeName } from "../route-table.js";
import { authFolder, routeFolder } from "./backend-files.js";
import { loginIdOf, withCheckedUsers, withLoadedUsers } from "./logins.js";

/** The input of {@link planBackends}. */
export interface BackendFacts {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  /** The machines that do not answer this one. */
  readonly unreachable: ReadonlySet<string> | undefined;
  /** The text of Caddy's configuration, if a newer one cannot be loaded. */
  readonly loaded: string | undefined;
  /** Otherwise, the routes of that configuration, by name. */
  readonly served: ReadonlyMap<string, Route> | undefined;
}

/** Where a machine's Caddy sends requests. */
export interface BackendPlan {
  /** The addresses of each folder of `BackendFiles`. */
  readonly folders: Map<string, string[]>;
  /** The folders that have none because of a planned replacement. */
  readonly awaited: Set<string>;
}

/** Returns the backends of all routes and authentication services. */
export function planBackends(facts: BackendFacts): BackendPlan {
  const { view, routes, loaded, served } = facts;
  const plan: BackendPlan = { folders: new Map(), awaited: new Set() };
  const add = (folder: string, addresses: string[], units: readonly string[]): void => {
    plan.folders.set(folder, addresses);
    if (addresses.length === 0 && routes.awaitsReplacement(units)) plan.awaited.add(folder);
  };

  const all = routes.table().routes;
  // While Caddy cannot be configured, it would accept replaced passwords, and give a new protected
  // route's requests to a wider route.
  const missing = all.filter(
    ({ rule }) => isProtected(rule) && loaded?.includes(routeFolder(rule)) === false,
  );
  for (const route of all) {
    const { rule } = route;
    const login = loginIdOf(view, withCheckedUsers(view, route, served).rule);
    const lacksUsers = login === undefined || loaded?.includes(login) === false;
    const isClosed =
      isRevoked(view, rule) ||
      (rule.basicAuth !== undefined && lacksUsers) ||
      missing.some((other) => covers(rule, other.rule));
    const addresses = isClosed ? [] : usable(routes.backends(route), facts);
    const units = isClosed ? [] : routes.unitsOf(route);
    add(routeFolder(rule), addresses, units);

    // Caddy reads the folder of the earlier users until it has loaded the new ones.
    const outgoing = withLoadedUsers(route, served);
    if (outgoing) add(routeFolder(outgoing), addresses, units);

    const auth = rule.forwardAuth;
    if (auth)
      add(authFolder(auth), usable(routes.authBackends(auth), facts), routes.authUnits(auth));
  }
  return plan;
}

/** Returns the folders of the routes that lose some of their requests to a new protected route. */
export function narrowedFolders(before: readonly Route[], after: readonly Route[]): string[] {
  const known = new Set(before.map(({ rule }) => routeName(rule)));
  const added = after.filter(({ rule }) => isProtected(rule) && !known.has(routeName(rule)));
  return before
    .filter(({ rule }) => added.some((other) => covers(rule, other.rule)))
    .map(({ rule }) => routeFolder(rule));
}

function usable(backends: readonly IngressBackend[], { unreachable }: BackendFacts): string[] {
  const healthy = backends.filter((backend) => backend.healthy);
  const reachable = healthy.filter(({ machine }) => !unreachable?.has(machine));
  // If none seems reachable, the probes may be wrong.
  return (reachable.length > 0 ? reachable : healthy).flatMap(({ address }) => address ?? []);
}
