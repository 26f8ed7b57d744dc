import { formatNetworkLabel } from "@flotilla/units/internal";
import { hasUplink } from "./addresses.js";
import { type ServiceContext, sortedEntries, useAddition } from "./context.js";
import { restrictionsOf } from "./network-options.js";
import type { NetworkRestrictions } from "./types.js";

/** One of a service's networks. */
export interface JoinedNetwork extends NetworkRestrictions {
  /** Its key in the Compose file. */
  readonly key: string;
  readonly name: string;
  readonly hasUplink: boolean;
  readonly gatewayPriority: number;
}

/** Returns a service's networks, in the order of their keys. */
export function joinedNetworks(context: ServiceContext): JoinedNetwork[] {
  const { project, service } = context;
  return sortedEntries(service.networks).map(([key, settings]) => {
    const network = project.networks[key];
    return {
      key,
      name: network?.name ?? key,
      hasUplink: hasUplink(network),
      gatewayPriority: settings?.gw_priority ?? 0,
      ...(network?.external && externalRestrictions(context, network.name)),
      ...(network && restrictionsOf(network)),
    };
  });
}

function externalRestrictions(context: ServiceContext, name: string): NetworkRestrictions {
  const { internal, ...others } = context.options.externalNetworks?.get(name) ?? {};
  return internal && useAddition(context, "network-isolation") ? { internal, ...others } : others;
}

/** Returns the networks that lead outside, in the order in which Docker chooses a container's gateway. */
export function inGatewayOrder(networks: readonly JoinedNetwork[]): JoinedNetwork[] {
  return networks
    .filter(({ internal }) => !internal)
    .sort(
      (a, b) =>
        b.gatewayPriority - a.gatewayPriority ||
        Number(b.ipv6 === true) - Number(a.ipv6 === true) ||
        (a.name < b.name ? -1 : 1),
    );
}

/** Writes the settings of a service's networks for which Network= has no option. */
export function writeNetworkLabels(
  context: ServiceContext,
  networks: readonly JoinedNetwork[],
): void {
  const [outward, ...others] = inGatewayOrder(networks);
  for (const network of networks) {
    // Without a label, the first network by name has the default route.
    const gateway = network === outward && others.some(({ name }) => name < network.name);
    if (gateway) useAddition(context, "gateway-priority");
    if (network.isolated || network.noOutbound) useAddition(context, "network-isolation");

    const label = formatNetworkLabel(network.name, { ...network, gateway });
    if (label !== undefined && useAddition(context, "network-labels")) {
      context.unit.plain("Container.Label", label, ["networks", network.key]);
    }
  }
}
