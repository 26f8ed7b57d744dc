import { createHash } from "node:crypto";
import type { DockerDetails } from "@flotilla/client/docker";
import { networkSettings } from "../../network/index.js";
import { type DockerCall, DockerError, type Endpoint, reply, visible } from "./call.js";
import { byFlag, byLabel, byPattern, readFilters, testOf } from "./filters.js";
import * as zero from "./zero-values.js";

/** The drivers of the networks that always exist. */
const PREDEFINED = new Map([
  ["bridge", "bridge"],
  ["host", "host"],
  ["none", "null"],
]);

/** A network exists while a container names it. */
interface Network {
  readonly name: string;
  readonly members: readonly DockerDetails[];
  readonly labels: Readonly<Record<string, string>>;
}

const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");

/** Returns a network's ID. */
export const networkId = (name: string): string => hashOf(`network ${name}`);

/** Returns Docker's name for the kind of a network. */
export const driverOf = (name: string): string => PREDEFINED.get(name) ?? "bridge";

function addressOf({ dockerState, attachment }: DockerDetails): string {
  return (dockerState === "running" && attachment?.address) || "";
}

function joinedBy({ attachment }: DockerDetails, network: string) {
  return attachment?.networks.find(({ name }) => name === network);
}

/** A container has one address, in its machine's /24, on all networks without a subnet of their own. */
function placeOn(details: DockerDetails, network: string) {
  const address = addressOf(details);
  if (address === "") return undefined;
  const { own } = joinedBy(details, network) ?? {};
  return {
    IPAddress: own?.address ?? address,
    Gateway: own?.gateway ?? address.replace(/\d+$/, "1"),
    IPPrefixLen: own ? Number(own.subnet.split("/")[1]) : 24,
  };
}

/** Returns a container's `Networks`. */
export function endpointsOf(details: DockerDetails): Record<string, object> {
  const entries = details.networks.map((name) => {
    const { aliases } = joinedBy(details, name) ?? {};
    const place = placeOn(details, name);
    const attached = place && {
      EndpointID: hashOf(`${details.id} ${name}`),
      ...place,
      ...(aliases && { Aliases: aliases, DNSNames: aliases }),
    };
    return [name, { ...zero.ENDPOINT, NetworkID: networkId(name), IPAddress: "", ...attached }];
  });
  return Object.fromEntries(entries);
}

/** `GET /networks`. */
export const listNetworks: Endpoint = (call) => {
  const test = testOf<Network>(readFilters(call), {
    name: byPattern(({ name }) => [name]),
    id: byPattern(({ name }) => [networkId(name)]),
    label: byLabel(({ labels }) => labels),
    driver: (value) => (one) => driverOf(one.name) === value,
    scope: (value) => () => value === "local",
    type: (value) => (one) => value === (PREDEFINED.has(one.name) ? "builtin" : "custom"),
    dangling: byFlag(({ name, members }) => !PREDEFINED.has(name) && !members.some(addressOf)),
  });
  const listed = networksOf(call).filter(test);
  reply(
    call.response,
    listed.map((one) => networkObject(one, call)),
  );
};

/** `GET /networks/ID`. */
export const inspectNetwork: Endpoint = (call) => {
  const all = networksOf(call);
  const network =
    all.find(({ name }) => name === call.name) ??
    all.find(({ name }) => networkId(name).startsWith(call.name));
  if (network === undefined) throw new DockerError(404, `network ${call.name} not found`);
  const members = network.members.flatMap((one) => {
    const place = placeOn(one, network.name);
    if (place === undefined) return [];
    const endpoint = {
      Name: one.name,
      EndpointID: hashOf(`${one.id} ${network.name}`),
      MacAddress: "",
      IPv4Address: `${place.IPAddress}/${place.IPPrefixLen}`,
      IPv6Address: "",
    };
    return [[one.id, endpoint]];
  });
  reply(call.response, {
    ...networkObject(network, call),
    Containers: Object.fromEntries(members),
  });
};

function networksOf(call: DockerCall): Network[] {
  const members = new Map<string, DockerDetails[]>(
    [...PREDEFINED.keys()].map((name) => [name, []]),
  );
  for (const { details } of visible(call)) {
    for (const name of details.networks) {
      members
        .set(name, members.get(name) ?? [])
        .get(name)
        ?.push(details);
    }
  }
  return [...members].map(([name, all]) => {
    const project = call.backend.ownership.ownerOf("network", name);
    return { name, members: all, labels: resourceLabels("network", name, project) };
  });
}

/** Returns the labels that Docker Compose gives to a project's network or volume. */
export function resourceLabels(
  kind: "network" | "volume",
  name: string,
  project: string | undefined,
): Record<string, string> {
  if (project === undefined) return {};
  const key = name.startsWith(`${project}_`) ? name.slice(project.length + 1) : name;
  return { [`com.docker.compose.${kind}`]: key, "com.docker.compose.project": project };
}

/** Networks without a subnet of their own share the cluster's address range. */
function networkObject({ name, members, labels }: Network, { backend }: DockerCall): object {
  const joined = members.flatMap((one) => joinedBy(one, name) ?? []);
  const range = driverOf(name) === "bridge" ? networkSettings(backend.view)?.range : undefined;
  const Subnet = joined.find(({ own }) => own)?.own?.subnet ?? range;
  return {
    Name: name,
    Id: networkId(name),
    Created: zero.NEVER,
    Scope: "local",
    Driver: driverOf(name),
    EnableIPv4: true,
    EnableIPv6: false,
    IPAM: { Driver: "default", Options: null, Config: Subnet ? [{ Subnet }] : null },
    Internal: joined.some(({ internal }) => internal),
    Attachable: false,
    Ingress: false,
    ConfigFrom: { Network: "" },
    ConfigOnly: false,
    Containers: {},
    Options: {},
    Labels: labels,
  };
}
