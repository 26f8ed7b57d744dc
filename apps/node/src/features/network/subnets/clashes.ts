import type { ErrorReason } from "@flotilla/client";
import { overlaps } from "@flotilla/network/internal";
import type { NetworkPool } from "@flotilla/units";
import type { Records } from "../../../state/records.js";
import type { NetworkView } from "../attachments.js";
import { networkSettings } from "../settings.js";

/** The text of a refusal, the fix, and a reason if clients act on it. */
export type Problem = readonly [text: string, hint: string, reason?: ErrorReason];

/** The hint for a subnet that a host has a route to. */
export const ROUTE_HINT =
  "choose another subnet, or remove that route; if it belongs to a network of Docker, run docker network rm";

/** Returns the network of a machine that a subnet would hide from it. */
export function hiddenRoute(
  subnet: string,
  { routes, endpoint }: Pick<Records["networkPeer"], "routes" | "endpoint">,
): string | undefined {
  return [...routes, `${endpoint}/32`].find((route) => overlaps(subnet, route));
}

/** Returns why a network cannot have a pool. `pools` has those of all networks, by name. */
export function findClash(
  view: NetworkView,
  network: string,
  { subnet, driver }: NetworkPool,
  pools: ReadonlyMap<string, NetworkPool>,
  mayName: (network: string) => boolean = () => true,
): Problem | undefined {
  const clash = (other: string, hint = "choose another subnet"): Problem => [
    `the subnet ${subnet} of network ${network} overlaps ${other}`,
    hint,
  ];
  const range = networkSettings(view)?.range;
  if (range !== undefined && overlaps(subnet, range)) {
    const hint =
      "choose another subnet, or stop all containers and restart flotillad with another --network-range";
    return clash(`the cluster's range ${range}`, hint);
  }
  for (const [name, other] of pools) {
    if (name === network || !overlaps(subnet, other.subnet)) continue;
    const hint = "choose another subnet, or join that network as an external one";
    return clash(mayName(name) ? `${other.subnet} of network ${name}` : "another network", hint);
  }
  // The subnet of a macvlan or ipvlan network usually is the machines' own.
  for (const [id, { value }] of driver === undefined ? view.records.networkPeer : []) {
    const route = hiddenRoute(subnet, value);
    const machine = (view.machines.get(id) ?? view.records.member.get(id))?.value.name ?? id;
    if (route === undefined) continue;
    const [text, hint] = clash(`the route to ${route} on ${machine}`, ROUTE_HINT);
    return route === subnet ? [text, hint, "subnet-has-route"] : [text, hint];
  }
  return undefined;
}
