import type { Client, Consequence, NetworkSubnet } from "@flotilla/client";
import { consequence, harmless } from "@flotilla/client/internal";
import {
  type DockerNetwork,
  dockerNetworks,
  findNetwork,
  inspectNetwork,
  NETWORK_RECORD_SUFFIX,
  networkId,
} from "@flotilla/client/internal/docker";
import { createdNetworks, ifAbsent } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { withDetails } from "../../containers/details.js";
import { checkName, listContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { hasProcess } from "../../projects/containers.js";
import { hasLabel, hasName, type Listing, type ListOptions, printList } from "./listing.js";
import { refuseName } from "./own-project.js";
import { readOwners } from "./owners.js";
import { forEach, type Verb } from "./verb.js";

interface CreateOptions {
  /** `dockerArguments` gives `--driver` this name. */
  readonly networkDriver?: string;
  readonly subnet?: string;
  readonly gateway?: string;
  readonly ipRange?: string;
  readonly auxAddress?: readonly string[];
  readonly opt?: readonly string[];
}

/** Matches the options of a bridge that allow less than Docker's defaults. */
const RESTRICTING_OPTION =
  /\.(?:host_binding_ipv4=(?!0\.0\.0\.0$)|(?:enable_icc|enable_ip_masquerade)=(?!(?:1|t|true)$))/i;

const NETWORKS: Listing<DockerNetwork> = {
  columns: { ID: "NETWORK ID", Name: "NAME", Driver: "DRIVER", Scope: "SCOPE" },
  fields: {
    ID: ({ id }, isShort) => (isShort ? id.slice(0, 12) : id),
    Driver: ({ driver }) => driver,
    Name: ({ name }) => name,
    Scope: () => "local",
  },
  filters: { label: hasLabel, name: hasName },
};

/** Lists the networks that Docker would have. */
export async function listNetworks(api: Client): Promise<DockerNetwork[]> {
  const [containers, created, { networks = [], range }, ownerOf] = await Promise.all([
    listContainers(api).then((listed) => withDetails(api, listed)),
    createdNetworks(api),
    api.network(),
    readOwners(api, "network"),
  ]);
  return dockerNetworks({ containers, created, networks, range, ownerOf });
}

/** Returns the result of `network inspect`. */
export async function networkObject(api: Client, given: string): Promise<object | undefined> {
  const network = findNetwork(await listNetworks(api), given);
  return network && inspectNetwork(network);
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
    warn(
      harmless(printable(`warning: --opt ${other} is ignored: Flotilla's network settings apply`)),
    );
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

function ignoredRestrictions(name: string, { opt = [] }: CreateOptions): Consequence[] {
  const restrictions = opt.filter((option) => RESTRICTING_OPTION.test(option));
  if (restrictions.length === 0) return [];
  const message = `network ${name} would be created without ${restrictions.join(", ")}`;
  const hint = "define the network in a Compose file, with these driver_opts";
  return [consequence("ignored-restriction", name, message, hint)];
}

/** `flotilla docker network create`. */
export const create: Verb<CreateOptions> = async ({ context }, [name = ""], options) => {
  const { api, output } = context;
  checkName("network", name);
  if ((await listNetworks(api)).some((network) => network.name === name))
    throw new CliError(`network with name ${name} already exists`);
  await context.consent.require(ignoredRestrictions(name, options));
  const pool = poolOf(context, options);
  if (pool !== undefined) await api.createNetwork(name, pool);
  await api.secrets
    .set("config", name + NETWORK_RECORD_SUFFIX, "Made by flotilla docker network create\n")
    .catch((error) => refuseName(context, "network", name, error));
  await output.write(`${networkId(name)}\n`);
};

/** `flotilla docker network rm`. */
export const rm: Verb<{ force?: boolean }> = async ({ context }, names, { force }) => {
  const networks = await listNetworks(context.api);
  await forEach(context, names, async (given) => {
    const network = findNetwork(networks, given);
    if (network === undefined && force) return;
    if (network === undefined) throw new CliError(printable(`network ${given} not found`));

    const { name, isPredefined, members } = network;
    if (isPredefined) throw new CliError(`cannot remove ${name}: it is predefined`);
    const active = members.filter(hasProcess).map((member) => member.name);
    const message = `network ${name} has active endpoints: ${active.join(", ")}`;
    if (active.length > 0) throw new CliError(message, { hint: "stop those containers first" });
    if (network.hasOwnSubnet) await context.api.removeNetwork(name).catch(ifAbsent);
    await context.api.secrets.remove("config", name + NETWORK_RECORD_SUFFIX).catch(ifAbsent);
    await context.output.write(`${given}\n`);
  });
};
