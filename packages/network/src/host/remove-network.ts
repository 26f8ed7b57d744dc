import { BRIDGE, PREFIX, ROUTE_PROTOCOL, TUNNEL_LINKS, VETH_PREFIX } from "../names.js";
import { commandRunner, type Run, succeeds } from "./commands.js";
import { disableForwarding } from "./forwarding.js";
import { observeHost } from "./observe.js";
import { removeForwarding } from "./other-firewalls.js";

/**
 * Removes the links, routes, firewall rules and namespaces that a `HostNetwork` with this `id` has
 * created. It turns IP forwarding off, except where another program has turned it on.
 */
export async function removeNetwork(id: string, run: Run = commandRunner()): Promise<void> {
  const { links, namespaces } = await observeHost(run);
  const fixed = [BRIDGE, ...Object.values(TUNNEL_LINKS)];
  for (const { name } of links) {
    // A veth pair disappears with its namespace, possibly just now.
    if (name.startsWith(VETH_PREFIX)) await succeeds(run, ["ip", "link", "delete", name]);
    else if (fixed.includes(name)) await run(["ip", "link", "delete", name]);
  }
  // The `unreachable` route has no link that would take it along.
  await run(["ip", "-4", "route", "flush", "proto", String(ROUTE_PROTOCOL)]);
  for (const name of namespaces) {
    if (name.startsWith(`${id}-${VETH_PREFIX}`)) await run(["ip", "netns", "delete", name]);
  }
  await disableForwarding(run);
  await run(["nft", "-f", "-"], `add table inet ${PREFIX}\ndelete table inet ${PREFIX}\n`);
  await removeForwarding(run);
}
