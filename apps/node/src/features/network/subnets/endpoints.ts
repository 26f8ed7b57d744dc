import { sleep } from "@flotilla/internal";
import type { Endpoint } from "@flotilla/network";
import { contains, mainAddress, outwardEndpoint } from "@flotilla/network/internal";
import type { ContainerNetwork, UnitModel } from "@flotilla/units";
import { type NetworkLabel, readNetworkLabel } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { isTrial } from "../../../state/membership/trial.js";
import { labelsOf } from "../../../state/units/unit-networks.js";
import { liveAttachments, type NetworkView } from "../attachments.js";
import type { AttachmentRecord } from "../records.js";
import { leaseKey, networksOf, type PooledNetwork } from "./pins.js";

/** How long a container waits for the leader to lease it an address. */
const LEASE_WAIT_MS = 30_000;

const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);

/** A network to join. `address` is set if it has a pool. */
export type JoinedNetwork = ContainerNetwork & NetworkLabel & { readonly address?: string };

/** A unit that is about to start. */
export interface Starting {
  readonly model: UnitModel;
  readonly content: string;
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

/** Returns a unit's networks, once it has an address on each that has a subnet. */
export async function leasedNetworks(
  view: NetworkView,
  machine: string,
  { model, content, signal, progress }: Starting,
): Promise<JoinedNetwork[]> {
  const deadline = performance.now() + LEASE_WAIT_MS;
  async function untilLeased(network: PooledNetwork): Promise<string> {
    const { name, ip, pool } = network;
    if (pool.driver !== undefined && isTrial(view)) {
      const message = `cannot join the ${pool.driver} network ${name}: this cluster is a trial restore`;
      throw new NodeError("failed", message, {
        hint: "the original may have its address; if this cluster replaces it, run flotilla backup resume",
      });
    }
    for (let pauseMs = 10; ; pauseMs = Math.min(pauseMs * 2, 250)) {
      const address = view.records.networkAddress.get(leaseKey(name, model, machine))?.value
        .address;
      // The lease may still be that of the unit's previous file.
      if (address && contains(pool.subnet, address) && (ip ?? address) === address) return address;
      if (performance.now() > deadline) throw withoutLease(view, network);
      progress(`waiting for an address on ${name}`);
      await sleep(pauseMs, signal);
      signal.throwIfAborted();
    }
  }
  const joined: JoinedNetwork[] = [];
  const labels = labelsOf(model);
  for (const declared of networksOf(model, content)) {
    const network = { ...declared, ...readNetworkLabel(labels, declared.name) };
    const { pool } = network;
    joined.push(pool ? { ...network, address: await untilLeased({ ...network, pool }) } : network);
  }
  return joined;
}

function withoutLease(view: NetworkView, { name, ip, pool }: PooledNetwork): NodeError {
  const holder = liveAttachments(view).find(({ networks }) =>
    networks.some(({ own }) => ip !== undefined && own?.address === ip),
  );
  if (holder !== undefined) {
    return new NodeError("address-in-use", `cannot take the address ${ip}: ${holder.unit} has it`, {
      hint: "choose another address; if that container has no fixed address, restart it",
    });
  }
  const range = pool.ipRange ?? pool.subnet;
  return new NodeError("failed", `cannot connect the container: it got no address on ${name}`, {
    hint: ip
      ? "run flotilla doctor"
      : `check that ${range} has a free address, and run flotilla doctor`,
  });
}

/** Returns the networks of an `attachment` record. Names and sources follow the first that fits, so subnets lead. */
export function recordedNetworks(networks: readonly JoinedNetwork[]): AttachmentRecord["networks"] {
  const all = networks.map(({ name, aliases, internal, pool, address }) => {
    if (pool === undefined || address === undefined)
      return { name, aliases: [...aliases], internal };
    const { subnet, gateway, driver } = pool;
    const own = { address, subnet, gateway, ...(driver && { driver }) };
    return { name, aliases: [...aliases], internal, own };
  });
  const leads = (one: (typeof all)[number]): boolean => "own" in one && !one.own?.driver;
  return [...all.filter(leads), ...all.filter((one) => !leads(one))];
}

/** Returns a container's endpoints. As in Docker, its interfaces are in the order of the networks' names. */
export function endpointsOf(networks: readonly JoinedNetwork[]): Endpoint[] {
  return networks.toSorted(byName).map(({ pool, address, mac, internal, gateway: isGateway }) => {
    if (pool === undefined || address === undefined) return { mac, internal, isGateway };
    const { subnet, gateway, driver, parent, mode } = pool;
    const uplink = driver && parent ? { driver, parent, mode } : undefined;
    return { own: { address, subnet, gateway }, uplink, mac, internal, isGateway };
  });
}

/** Returns the fields of an `attachment` record that follow from the labels of its networks. */
export function recordedLabels(
  networks: readonly JoinedNetwork[],
): Pick<AttachmentRecord, "gatewayNetwork" | "isolatedOn" | "noOutbound"> {
  const gatewayNetwork = networks.find(({ gateway }) => gateway)?.name;
  const isolatedOn = networks.filter(({ isolated }) => isolated).map(({ name }) => name);
  const outward = outwardEndpoint(inInterfaceOrder(networks, gatewayNetwork));
  return {
    ...(gatewayNetwork && { gatewayNetwork }),
    ...(isolatedOn.length > 0 && { isolatedOn }),
    ...(outward?.noOutbound && { noOutbound: true }),
  };
}

/** Returns the address of a connected container's host name. */
export function mainAddressOf({ address, networks, gatewayNetwork }: AttachmentRecord): string {
  const ordered = inInterfaceOrder(networks, gatewayNetwork);
  return mainAddress(
    address,
    ordered.map((network) => ({ ...network, uplink: network.own?.driver })),
  );
}

/** Returns a container's place on the network that has its default route, if that has a subnet. */
export function outwardPlaceOf({ networks, gatewayNetwork }: AttachmentRecord): Endpoint["own"] {
  return outwardEndpoint(inInterfaceOrder(networks, gatewayNetwork))?.own;
}

function inInterfaceOrder<T extends { readonly name: string }>(
  networks: readonly T[],
  gatewayNetwork: string | undefined,
): (T & { readonly isGateway: boolean })[] {
  return networks
    .toSorted(byName)
    .map((network) => ({ ...network, isGateway: network.name === gatewayNetwork }));
}
