import { isActiveDeployment } from "@flotilla/client/internal";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Fencing } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { type Claim, type ClusterRoutes, newClaims, routeFence } from "../../ingress/index.js";
import type { Candidate } from "./candidate.js";
import { claimsOfFiles } from "./review-routes.js";

/** The routes that a deployment adds or changes, which its record stores until its units have them. */
export interface RouteReservation {
  readonly routes: Claim[];
  /** Throws NodeError if a unit outside the project has one of them, or is about to get it. */
  readonly fencing: Fencing;
}

/** Returns the routes that unfinished deployments have reserved. */
export function reservedRoutes(view: ClusterView): Claim[] {
  return [...view.records.deployment.values()].flatMap(({ value }) =>
    isActiveDeployment(value) ? (value.routes ?? []) : [],
  );
}

/** Returns the reservation that a planned deployment needs. */
export function reservationFor(
  { program, copy, state, caller }: Omit<Candidate, "id">,
  options: Pick<FeatureContext, "keys" | "view"> & { readonly routes: ClusterRoutes },
): RouteReservation {
  const wanted = claimsOfFiles(program.files, copy?.record?.from);
  const added = newClaims(options.routes, wanted);

  // Only foreign claims can conflict here: admission has compared the project's own with each other.
  const isOwn = ({ compose, owner }: Claim): boolean =>
    compose?.project === state.project || wanted.some((claim) => claim.owner === owner);
  const reserved = (): Claim[] => reservedRoutes(options.view);
  return {
    routes: added,
    fencing: () => routeFence({ ...options, reserved }, { added, isOwn, project: caller.project }),
  };
}
