// A machine looks at its routes only now and then. Before a subnet is refused because of one, the machine
// looks again: the user may just have removed a network of Docker to free that subnet.
import { readText } from "@flotilla/client/internal";
import type { NetworkPool } from "@flotilla/units";
import type { Router } from "../../../api/router.js";
import type { FeatureContext } from "../../feature.js";
import type { MachineNetwork } from "../machine-network.js";
import { hiddenRoute } from "./clashes.js";

const LOCAL_ROUTE = "POST /flotilla/v1/local/network/routes";
const RESPONSE_MS = 5_000;
/** A route that more machines have is part of their network, and is not worth asking about. */
const MACHINES_MAX = 16;

/** Updates the view's records of the routes that overlap a pool. */
export type RefreshRoutes = (pool: NetworkPool) => Promise<void>;

type OwnNetwork = Pick<MachineNetwork, "publishRoutes"> | undefined;

/** Returns the function that has the machines with an overlapping route look again. */
export function routeRefresher(
  { view, peers, machineId }: FeatureContext,
  network: OwnNetwork,
): RefreshRoutes {
  async function refreshOn(machine: string): Promise<void> {
    if (machine === machineId) return network?.publishRoutes();
    await readText(await peers.open(machine, { route: LOCAL_ROUTE, timeoutMs: RESPONSE_MS }));
  }

  return async ({ subnet, driver }) => {
    if (driver !== undefined) return;
    const machines = [...view.records.networkPeer].flatMap(([id, { value }]) =>
      hiddenRoute(subnet, value) ? id : [],
    );
    if (machines.length === 0 || machines.length > MACHINES_MAX) return;
    // A machine that is down keeps its record.
    await Promise.allSettled(machines.map(refreshOn));
    await view.refresh();
  };
}

/** Adds the route by which a manager has this machine look again. */
export function refreshRoute(router: Router, network: OwnNetwork): void {
  router.on(LOCAL_ROUTE, async ({ response }) => {
    await network?.publishRoutes();
    response.writeHead(204).end();
  });
}
