import { isActiveDeployment } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { decodeAs } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import { buildRoutes, type Claim, routeName } from "../../ingress/index.js";
import type { DeploymentLog, StoredDeployment } from "../deployment-log.js";
import { DEPLOYMENT_KINDS, type DeploymentRecord } from "../records.js";

/** The parts of the daemon that {@link reserveRoutes} uses. */
type ReserveOptions = Pick<FeatureContext, "store" | "keys" | "view"> & {
  readonly deployments: DeploymentLog;
};

/**
 * Stores a deployment's new routes in its record, because its units may be written much later. Throws
 * NodeError if another project's deployment has reserved one of them first. `checkedAt` is a revision
 * from before the routes were compared with those of the existing units.
 */
export async function reserveRoutes(
  { project, id }: StoredDeployment,
  routes: readonly Claim[],
  checkedAt: number,
  options: ReserveOptions,
): Promise<void> {
  if (routes.length === 0) return;
  const { store, keys, view, deployments } = options;
  const own = await deployments.update(project, id, (known) => ({ ...known, routes: [...routes] }));
  for (const [name, { value, modRevision }] of [...view.records.deployment]) {
    // The units of one that ended before the comparison were part of it.
    const isPending = isActiveDeployment(value) || modRevision > checkedAt;
    if (!isPending || name.startsWith(`${project}/`) || !takenBy(value, routes)) continue;
    // Two deployments may see each other's reservation. The order of the writes decides.
    const { kvs } = await store.range(keys.of("deployment", name), { revision: own.modRevision });
    const earlier = kvs[0] && decodeAs(DEPLOYMENT_KINDS.deployment, kvs[0].value);
    const taken = earlier && takenBy(earlier, routes);
    if (taken === undefined) continue;
    await deployments.update(project, id, ({ routes: _, ...known }) => known);
    // A limited caller must not learn the other project's name.
    const cause = `${routeName(taken.rule)} conflicts with a route that another project is deploying`;
    throw new NodeError("project-conflict", `cannot deploy project ${project}: ${cause}`, {
      hint: "use another host or path, or try again when that deployment has ended",
    });
  }
}

/** Returns one of `wanted` that cannot be served together with a deployment's routes. */
function takenBy({ routes = [] }: DeploymentRecord, wanted: readonly Claim[]): Claim | undefined {
  if (routes.length === 0) return undefined;
  const { conflicts } = buildRoutes([...routes, ...wanted]);
  return conflicts.find(({ claim }) => wanted.includes(claim))?.claim;
}
