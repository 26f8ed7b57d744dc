import type { Client } from "@flotilla/client";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { hasProcess } from "../compose/containers.js";
import { ifAbsent } from "../compose/ownership.js";
import { type Detailed, withDetails } from "./details.js";
import { hasName, type Listing, type ListOptions, printList } from "./listing.js";
import { checkName, listContainers } from "./names.js";
import { forEach, refuseName, sortedMap, type Verb } from "./shared.js";

interface Network {
  /** It also serves as the ID. */
  readonly name: string;
  readonly running: readonly Detailed[];
}

/**
 * A network exists while a container names it. Scripts also look for one that they have only
 * created, so a config file with this suffix records that.
 */
const RECORD = ".docker-network";
const PREDEFINED = ["bridge", "host", "none"];

const NETWORKS: Listing<Network> = {
  columns: { ID: "NETWORK ID", Name: "NAME", Driver: "DRIVER", Scope: "SCOPE" },
  fields: {
    ID: ({ name }) => name,
    Driver: ({ name }) => (name === "none" ? "null" : name === "host" ? name : "bridge"),
    Name: ({ name }) => name,
    Scope: () => "local",
  },
  filters: { name: hasName },
};

async function listNetworks(api: Client): Promise<Network[]> {
  const containers = await withDetails(api, await listContainers(api));
  const records = (await api.secrets.list("config")).filter(({ name }) => name.endsWith(RECORD));
  const created = records.map(({ name }) => name.slice(0, -RECORD.length));
  const used = containers.flatMap(({ networks }) => networks);
  return [...new Set([...PREDEFINED, ...created, ...used])].sort().map((name) => ({
    name,
    running: containers.filter((one) => hasProcess(one) && one.networks.includes(name)),
  }));
}

/** Returns the result of `network inspect`. All networks share the cluster's address range. */
export async function networkObject(api: Client, Name: string): Promise<object | undefined> {
  const network = (await listNetworks(api)).find(({ name }) => name === Name);
  if (network === undefined) return undefined;
  const { range } = await api.network();
  const members = Object.fromEntries(network.running.map(({ id, name }) => [id, { Name: name }]));
  const addresses = range && { IPAM: { Config: [{ Subnet: range }] } };
  return { Name, Id: Name, Scope: "local", ...addresses, Containers: sortedMap(members) };
}

/** `flotilla docker network ls`. */
export const ls: Verb<ListOptions> = async ({ context }, _, options) =>
  printList(context, await listNetworks(context.api), NETWORKS, options);

/** `flotilla docker network create`. */
export const create: Verb = async ({ context }, [name = ""]) => {
  const { api, output } = context;
  checkName("network", name);
  if (await networkObject(api, name))
    throw new CliError(`network with name ${name} already exists`);
  await api.secrets
    .set("config", name + RECORD, "Made by flotilla docker network create\n")
    .catch((error) => refuseName(context, "network", name, error));
  await output.write(`${name}\n`);
};

/** `flotilla docker network rm`. */
export const rm: Verb<{ force?: boolean }> = async ({ context }, names, { force }) => {
  const networks = await listNetworks(context.api);
  await forEach(context, names, async (name) => {
    const active = networks.find((one) => one.name === name)?.running.map((one) => one.name);
    if (active === undefined && force) return;
    if (active === undefined) throw new CliError(printable(`network ${name} not found`));
    if (PREDEFINED.includes(name)) throw new CliError(`cannot remove ${name}: it is predefined`);
    const message = `network ${name} has active endpoints: ${active.join(", ")}`;
    if (active.length > 0) throw new CliError(message, { hint: "stop those containers first" });
    await context.api.secrets.remove("config", name + RECORD).catch(ifAbsent);
    await context.output.write(`${name}\n`);
  });
};
