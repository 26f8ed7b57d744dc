import type { ClusterRoutes } from "./cluster-routes.js";

/** Tells whether a stopping unit has routes, and each of them has a healthy backend. */
export function areRoutesTakenOver(routes: ClusterRoutes, unit: string): boolean {
  const own = routes.table().routes.filter((route) => routes.unitsOf(route).includes(unit));
  const served = own.filter((route) => routes.backends(route).some(({ healthy }) => healthy));
  return own.length > 0 && served.length === own.length;
}
