// Only a machine knows its addresses for ingress, and whether another program listens on them.
import { readText } from "@flotilla/client";
import { sendJson } from "../../../api/http-errors.js";
import type { Router } from "../../../api/router.js";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import type { FeatureContext } from "../../feature.js";
import type { ProxyProblem } from "./listen-address.js";
import type { PortOwner } from "./port-owners.js";

const LOCAL_ROUTE = "GET /flotilla/v1/local/ingress/ports";
/** The most machines that one check asks. If there are more, one of the others may have free ports. */
const MACHINES_MAX = 16;

/** The unit that owns one of a machine's ports for ingress, or else the reason why it cannot be bound. */
export type PortObstacle = { readonly owner: PortOwner } | { readonly problem: ProxyProblem };

/** This machine's proxy, if it can run one. */
type OwnProxy = { findObstacle(): Promise<PortObstacle | undefined> } | undefined;

/** Returns the first machine's obstacle if no machine can serve ingress on its ports. */
export async function findClusterObstacle(
  { view, peers, machineId }: Pick<FeatureContext, "view" | "peers" | "machineId">,
  proxy: OwnProxy,
): Promise<PortObstacle | undefined> {
  async function ask(machine: string): Promise<PortObstacle | undefined> {
    if (machine === machineId) return proxy?.findObstacle();
    const answer = await readText(await peers.open(machine, { route: LOCAL_ROUTE }));
    return (JSON.parse(answer) as { obstacle?: PortObstacle }).obstacle;
  }

  const machines = upMachinesWith(view, "ingress");
  if (machines.length > MACHINES_MAX) return undefined;
  // A machine that is older or does not answer may be able to serve.
  const obstacles = await Promise.all(machines.map(({ id }) => ask(id).catch(() => undefined)));
  return obstacles.includes(undefined) ? undefined : obstacles[0];
}

/** Adds the route by which a manager asks this machine. */
export function obstacleRoute(router: Router, proxy: OwnProxy): void {
  router.on(LOCAL_ROUTE, async ({ response }) => {
    sendJson(response, 200, { obstacle: await proxy?.findObstacle() });
  });
}
