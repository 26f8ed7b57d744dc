import type { Client, NetworkSubnet } from "@flotilla/client";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { hasProcess } from "../compose/containers.js";
import { ifAbsent } from "../compose/ownership.js";
import { createdNetworks, RECORD } from "./created-networks.js";
import { type Detailed, withDetails } from "./details.js";
import { hasName, type Listing, type ListOptions, printList } from "./listing.js";
import { checkName, listContainers } from "./names.js";
import { forEach, refuseName, sortedMap, type Verb } from "./shared.js";

interface Network {
  /** It also serves as the ID. */
  readonly name: string;
  readonly running: readonly Detailed[];
  readonly pool: NetworkSubnet | undefined;
}

interface CreateOptions {
  /** `dockerArguments` gives `--driver` this name. */
  readonly networkDriver?: string;
  readonly subnet?: string;
  readonly gateway?: string;
  readonly ipRange?: string;
  readonly auxAddress?: readonly string[];
  readonly opt?: readonly string[];
}

const PREDEFINED = ["bridge", "host", "none"];

const RESTRICTING_OPTION = /\.(?:host_binding_ipv4|enable_icc|enable_ip_masquerade)=/;

const NETWORKS: Listing<Network> = {
  columns: { ID: "NETWORK ID", Name: "NAME", Driver: "DRIVER", Scope: "SCOPE" },
  fields: {
    ID: ({ name }) => name,
    Driver: driverOf,
    Name: ({ name }) => name,
    Scope: () => "local",
  },
  filters: { name: hasName },
};

function driverOf({ name, pool }: Network): string {
  return pool?.driver ?? (name === "none" ? "null" : name === "host" ? name : "bridge");
}

async function listNetworks(api: Client): Promise<Network[]> {
  const containers = await withDetails(api, await listContainers(api));
  const [created, { networks = [] }] = await Promise.all([createdNetworks(api), api.network()]);
  const pools = new Map(networks.flatMap(({ name, pool }) => (pool ? [[name, pool]] : [])));
  const used = containers.flatMap(({ networks }) => networks);
  return [...new Set([...PREDEFINED, ...created, ...pools.keys(), ...used])].sort().map((name) => ({
    name,
    pool: pools.get(name),
    running: containers.filter((one) => hasProcess(one) && one.networks.includes(name)),
  }));
}

/** Returns the result of `network inspect`. A network without a subnet has the cluster's range. */
export async function networkObject(api: Client, Name: string): Promise<object | undefined> {
  const network = (await listNetworks(api)).find(({ name }) => name === Name);
  if (network === undefined) return undefined;
  const { range } = await api.network();
  const members = Object.fromEntries(network.running.map(({ id, name }) => [id, { Name: name }]));
  const { subnet: Subnet = range, ipRange: IPRange, gateway: Gateway } = network.pool ?? {};
  const config = { Subnet, ...(IPRange && { IPRange }), ...(Gateway && { Gateway }) };
  const addresses = Subnet && { IPAM: { Config: [config] } };
  return {
    Name,
    Id: Name,
    Scope: "local",
    Driver: driverOf(network),
    ...addresses,
    Containers: sortedMap(members),
  };
}

/** `flotilla docker network ls`. */
export const ls: Verb<ListOptions> = async ({ context }, _, options) =>
  printList(context, await listNetworks(context.api), NETWORKS, options);

function poolOf({ warn }: Context, options: CreateOptions): NetworkSubnet | undefined {
  const { networkDriver: driver, subnet, gateway, ipRange, auxAddress = [], opt = [] } = options;
  const valueIn = (text: string): string => text.slice(text.indexOf("=") + 1);
  const isDirect = driver === "macvlan" || driver === "ipvlan";
  const known = isDirect ? ["parent", `${driver}_mode`] : [];
  const [parent, mode] = known.map((key) => opt.findLast((one) => one.startsWith(`${key}=`)));
  for (const other of opt.filter((one) => one !== parent && one !== mode)) {
    const reason = RESTRICTING_OPTION.test(other)
      ? "it restricts only a network that a Compose file defines"
      : "the cluster's network settings apply";
    warn(printable(`warning: --opt ${other} is ignored: ${reason}`));
  }
  const settings: Omit<NetworkSubnet, "subnet"> = {
    ...(gateway && { gateway }),
    ...(ipRange && { ipRange }),
    ...(auxAddress.length > 0 && { reserved: auxAddress.map(valueIn) }),
    ...(isDirect && { driver }),
    ...(parent && { parent: valueIn(parent) }),
    ...(mode && { mode: valueIn(mode) }),
  };
  if (subnet !== undefined) return { subnet, ...settings };
  if (Object.keys(settings).length === 0) return undefined;
  throw new CliError("these options need a subnet", { hint: "add --subnet, as in 172.20.0.0/24" });
}

/** `flotilla docker network create`. */
export const create: Verb<CreateOptions> = async ({ context }, [name = ""], options) => {
  const { api, output } = context;
  checkName("network", name);
  if (await networkObject(api, name))
    throw new CliError(`network with name ${name} already exists`);
  const pool = poolOf(context, options);
  if (pool !== undefined) await api.createNetwork(name, pool);
  await api.secrets
    .set("config", name + RECORD, "Made by flotilla docker network create\n")
    .catch((error) => refuseName(context, "network", name, error));
  await output.write(`${name}\n`);
};

/** `flotilla docker network rm`. */
export const rm: Verb<{ force?: boolean }> = async ({ context }, names, { force }) => {
  const networks = await listNetworks(context.api);
  await forEach(context, names, async (name) => {
    const network = networks.find((one) => one.name === name);
    const active = network?.running.map((one) => one.name);
    if (active === undefined && force) return;
    if (active === undefined) throw new CliError(printable(`network ${name} not found`));
    if (PREDEFINED.includes(name)) throw new CliError(`cannot remove ${name}: it is predefined`);
    const message = `network ${name} has active endpoints: ${active.join(", ")}`;
    if (active.length > 0) throw new CliError(message, { hint: "stop those containers first" });
    if (network?.pool) await context.api.removeNetwork(name).catch(ifAbsent);
    await context.api.secrets.remove("config", name + RECORD).catch(ifAbsent);
    await context.output.write(`${name}\n`);
  });
};
