import { isIPv4 } from "node:net";
import type { HostState } from "@flotilla/network";
import type { Records } from "../../state/records.js";

/** A TCP listener. */
export type Endpoint = HostState["protectedEndpoints"][number];

/** The records that name the listeners of machines. */
export interface ListenerRecords {
  readonly peers: readonly { readonly value: Records["networkPeer"] }[];
  readonly members: readonly { readonly value: Records["member"] }[];
  readonly machines: readonly { readonly value: Records["machine"] }[];
}

/** Returns the API and store listeners of all machines, including those with networking off, once each. */
export function controlEndpoints({ peers, members, machines }: ListenerRecords): Endpoint[] {
  const ofPeers = peers.flatMap(({ value }) =>
    [value.endpoint, ...value.addresses].flatMap((address) =>
      value.controlPorts.map((port) => ({ address, port })),
    ),
  );
  const ofMembers = members
    .filter(({ value }) => !value.removed)
    .flatMap(({ value }) => listeners(value.ip, value.api, value.clientUrl, value.peerUrl));
  const ofMachines = machines.flatMap(({ value }) => listeners(value.ip, value.api));

  const all = [...ofPeers, ...ofMembers, ...ofMachines];
  return [...new Map(all.map((each) => [`${each.address}:${each.port}`, each])).values()];
}

function listeners(ip: string, ...urls: string[]): Endpoint[] {
  return urls.flatMap((url) => {
    const [, host = "", port] = /^\w+:\/\/(.*):(\d+)$/.exec(url) ?? [];
    if (!(Number(port) >= 1 && Number(port) <= 65_535)) return [];
    return [ip, host].filter(isIPv4).map((address) => ({ address, port: Number(port) }));
  });
}
