// Reads the settings of a top-level network with which Docker keeps something closed.
import { isIP } from "node:net";
import type { KeyPath, Network } from "../model/project.js";
import { hasUplink } from "./addresses.js";
import type { Report } from "./report.js";
import type { NetworkRestrictions } from "./types.js";

const BRIDGE = "com.docker.network.bridge";
const HOST_BINDING = `${BRIDGE}.host_binding_ipv4`;
const ICC = `${BRIDGE}.enable_icc`;
const MASQUERADE = `${BRIDGE}.enable_ip_masquerade`;

/** Docker reads these options with Go's `strconv.ParseBool`. */
const FALSE = /^(?:0|f|false)$/i;
const TRUE = /^(?:1|t|true)$/i;

/** The consequences of ignoring the options that may have protected something. */
const LOST_PROTECTIONS = new Map([
  [`${BRIDGE}.name`, "firewall rules for that interface do not apply to these containers"],
  [`${BRIDGE}.inhibit_ipv4`, "the containers can reach the outside, unless you set internal: true"],
  [
    `${BRIDGE}.gateway_mode_ipv4`,
    "published ports are open on the machine's addresses, through NAT",
  ],
  [
    "com.docker.network.host_ipv4",
    "connections to the outside come from the machine's usual address",
  ],
  ["encrypted", "traffic between machines is encrypted only if flotilla network shows WireGuard"],
]);

function isBridge({ driver }: Network): boolean {
  return !driver || driver === "bridge" || driver === "default";
}

/** Returns the restrictions in a network's own definition. */
export function restrictionsOf(network: Network): NetworkRestrictions {
  const options = (isBridge(network) && network.driver_opts) || {};
  const hostIp = options[HOST_BINDING] ?? "0.0.0.0";
  return {
    ...(network.internal && { internal: true }),
    // Published ports do not arrive through a macvlan or ipvlan network.
    ...(network.enable_ipv6 && !hasUplink(network) && { ipv6: true }),
    ...(FALSE.test(options[ICC] ?? "") && { isolated: true }),
    ...(FALSE.test(options[MASQUERADE] ?? "") && { noOutbound: true }),
    // Unlike in a port, 0.0.0.0 here is Docker's default, which includes IPv6.
    ...(hostIp !== "0.0.0.0" && isIP(hostIp) !== 0 && { hostIp }),
  };
}

/** Reports the `driver_opts` of the network `key` that are invalid or have no effect. */
export function checkNetworkOptions(key: string, network: Network, report: Report): void {
  const { driver, driver_opts: options = {} } = network;
  const parent = ["networks", key, "driver_opts"];
  const ofUplink = hasUplink(network) ? ["parent", `${driver}_mode`] : [];
  const ofBridge = isBridge(network) ? [HOST_BINDING, ICC, MASQUERADE] : [];

  for (const [name, value] of Object.entries(options)) {
    const path = [...parent, name];
    if (ofBridge.includes(name)) {
      checkBridgeOption(name, value, path, report);
    } else if (!ofUplink.includes(name)) {
      const consequence = LOST_PROTECTIONS.get(name) ?? "Flotilla's network settings apply";
      report.warn(
        path,
        `ignored: ${consequence}`,
        closes(name, value) ? "opens-access" : "harmless",
      );
    }
  }
}

function checkBridgeOption(name: string, value: string, path: KeyPath, report: Report): void {
  const quoted = JSON.stringify(value);
  if (name === HOST_BINDING) {
    if (isIP(value) === 0)
      report.refuse(path, `${quoted} is not an IP address`, "write one like 127.0.0.1");
  } else if (!TRUE.test(value) && !FALSE.test(value)) {
    report.refuse(path, `${quoted} is not a boolean`, 'write "true" or "false"');
  } else if (name === MASQUERADE && FALSE.test(value)) {
    report.warn(
      path,
      "its containers cannot connect to other hosts, even to those with a route back",
      "requested",
    );
  }
}

/** Tells whether an option that has no effect here keeps a network closed in Docker. */
function closes(name: string, value: string): boolean {
  if (name === `${BRIDGE}.inhibit_ipv4`) return TRUE.test(value);
  return name === `${BRIDGE}.gateway_mode_ipv4` && !value.startsWith("nat");
}
