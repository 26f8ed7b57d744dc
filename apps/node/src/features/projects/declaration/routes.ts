import type { IngressRule } from "@flotilla/units";
import type { Declaration } from "./records.js";
import { declaredRoutes } from "./transitions.js";

/** A route of a project. The proxies serve only those that units have. */
export interface RouteEntry {
  readonly service: string;
  readonly rule: IngressRule;
  /** A `declared` route's service need not have a unit. A `former` one only remembers its protection. */
  readonly state: "declared" | "former";
}

/**
 * Lists the routes that a project declares, and the earlier ones that those have not replaced.
 *
 * The paths that a deployment keeps protected are in the record `ingressHold`, which is written in the same
 * transaction as the declaration. Proxies follow that one, and it must outlast a
 * declaration that is too large or unreadable.
 */
export function routesOf({ applied, formerRoutes }: Declaration): RouteEntry[] {
  return [
    ...declaredRoutes(applied.services).map((one) => ({ ...one, state: "declared" as const })),
    ...formerRoutes.map((one) => ({ ...one, state: "former" as const })),
  ];
}
