// Only a machine knows its addresses for ingress, and whether another program listens on them.
import { readText } from "@flotilla/client/internal";
import { sendJson } from "../../../api/http-errors.js";
import type { Router } from "../../../api/router.js";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import type { FeatureContext } from "../../feature.js";
import type { ProxyProblem } from "./listen-address.js";
import type { PortOwner } from "./port-owners.js";

const LOCAL_ROUTE = "GET /flotilla/v1/local/ingress/ports";
/** The most machines that one check asks. If there are more, one of the others may have free ports. */
const MACHINES_MAX = 16;
const ANSWER_MS = 3_000;

/** The unit that owns one of a machine's ports for ingress, or else the reason why it cannot be bound. */
export type PortObstacle = { readonly owner: PortOwner } | { readonly problem: ProxyProblem };

/** The ports that a route needs. One with TLS needs both. */
export interface PortNeeds {
  readonly needsTls: boolean;
}

/** Returns what keeps ingress from those ports, if anything does. */
export type FindObstacle = (needs: PortNeeds) => Promise<PortObstacle | undefined>;

/** This machine's proxy, if it can run one. */
type OwnProxy = { readonly findObstacle: FindObstacle } | undefined;

/** Returns the first machine's obstacle if no machine can serve ingress on its ports. */
export async function findClusterObstacle(
  { view, peers, machineId }: Pick<FeatureContext, "view" | "peers" | "machineId">,
  proxy: OwnProxy,
  needs: PortNeeds,
): Promise<PortObstacle | undefined> {
  async function ask(machine: string): Promise<PortObstacle | undefined> {
    const route = `${LOCAL_ROUTE}?tls=${needs.needsTls}` as const;
    const answer = await readText(await peers.open(machine, { route, timeoutMs: ANSWER_MS }));
    return (JSON.parse(answer) as { obstacle?: PortObstacle }).obstacle;
  }

  const machines = upMachinesWith(view, "ingress");
  if (machines.length > MACHINES_MAX) return undefined;
  const own = await proxy?.findObstacle(needs).catch(() => undefined);
  if (proxy !== undefined && own === undefined) return undefined;

  // A machine that does not answer may be able to serve.
  const obstacles = await Promise.all(
    machines.map(({ id }) => (id === machineId ? own : ask(id).catch(() => undefined))),
  );
  return obstacles.includes(undefined) ? undefined : obstacles[0];
}

/** Adds the route by which a manager asks this machine. */
export function obstacleRoute(router: Router, proxy: OwnProxy): void {
  router.on(LOCAL_ROUTE, async ({ response, query }) => {
    const needsTls = query.get("tls") !== "false";
    sendJson(response, 200, { obstacle: await proxy?.findObstacle({ needsTls }) });
  });
}
