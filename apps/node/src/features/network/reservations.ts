import { allocateAddress } from "@flotilla/network";
import { TUNNEL_PORTS } from "@flotilla/network/internal";
import { NodeError } from "../../errors.js";
import type { Records } from "../../state/records.js";
import type { AttachRequest } from "./attach-request.js";
import { byFamily, checkWithGateways, choosePorts, type PortUsers } from "./host-ports.js";
import { isInternal } from "./host-state.js";
import type { LocalAttachments } from "./local-attachments.js";
import { type RecordTarget, storedAttachments } from "./record-publisher.js";
import { hiddenRoute, ROUTE_HINT } from "./subnets/clashes.js";
import { recordedLabels, recordedNetworks } from "./subnets/endpoints.js";

type AttachmentRecord = Records["attachment"];
type Peer = Records["networkPeer"];

/** The collaborators of {@link Reservations}. */
export interface ReservationsOptions extends Pick<RecordTarget, "view" | "machineId"> {
  readonly attachments: LocalAttachments;
  /** Reads the host's routes now, and returns this machine's description with them. */
  readonly observePeer: () => Promise<Peer>;
}

/** Chooses the address and the host ports of each container of this machine. */
export class Reservations {
  readonly #options: ReservationsOptions;
  /** Addresses whose links are being removed. */
  readonly #releasing = new Set<string>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ReservationsOptions) {
    this.#options = options;
  }

  /** Adds a container's record to the attachments. Calls take turns, or two could choose the same port. */
  reserve(request: AttachRequest, subnet: string, peer: Peer): Promise<AttachmentRecord> {
    const reserved = this.#last.then(() => this.#reserve(request, subnet, peer));
    this.#last = reserved.catch(() => undefined);
    return reserved;
  }

  /** Keeps an address from other containers until `removeLink` has settled. */
  async release(address: string, removeLink: () => Promise<void>): Promise<void> {
    this.#releasing.add(address);
    await removeLink().finally(() => this.#releasing.delete(address));
  }

  async #reserve(request: AttachRequest, subnet: string, peer: Peer): Promise<AttachmentRecord> {
    const networks = recordedNetworks(request.networks);
    // The user may have removed the route since the machine last looked.
    const clash =
      routeClash(networks, peer) && routeClash(networks, await this.#options.observePeer());
    if (clash) throw clash;
    const mappings = hidesPorts(networks, request.keepsPorts) ? [] : (request.publishedPorts ?? []);
    const gateways = networks.flatMap(({ own }) => (own && !own.driver ? own.gateway : []));
    const chosen = await choosePorts(mappings, this.#portUsers(peer), checkWithGateways(gateways));
    const ports = byFamily(mappings, chosen, request.opensIpv6 === true);
    const { view, attachments } = this.#options;
    const used = [...attachments.all.values()].map(({ address }) => address);
    const taken = new Set([...used, ...this.#releasing]);
    // Without a quorum, the other machines know only the addresses from before the reboot.
    const known = view.isSaved ? storedAttachments(this.#options) : undefined;
    const former = known?.get(request.name)?.address;
    const isKept = former !== undefined && !taken.has(former);
    for (const each of known?.values() ?? []) taken.add(each.address);
    const address = isKept ? former : allocateAddress(subnet, taken, attachments.lastAddress);
    if (address === undefined) {
      throw new NodeError("failed", `cannot connect the container: ${subnet} has no free address`, {
        hint: "a machine runs at most 253 connected containers; add a machine",
      });
    }
    const names = [...(request.instanceNames ?? [])];
    const links = [...(request.links ?? [])];
    const reach = {
      ...recordedLabels(request.networks),
      ...(request.outsideOnly && { outsideOnly: true }),
      ...(request.localOnly && { localOnly: true }),
    };
    const record = { address, networks, names, links, ...ports, healthy: false, ...reach };
    attachments.lastAddress = address;
    attachments.set(request.name, record);
    return record;
  }

  #portUsers({ controlPorts }: Peer): PortUsers {
    const reserved = (protocol: "tcp" | "udp", ports: readonly number[]): PortUsers =>
      ports.map((host) => [{ host, container: host, count: 1, protocol }, "used by flotillad"]);
    return [
      ...reserved("tcp", controlPorts),
      ...reserved("udp", Object.values(TUNNEL_PORTS)),
      ...[...this.#options.attachments.all].flatMap(([unit, { ports, ipv6Ports = [] }]) =>
        [...ports, ...ipv6Ports].map((each) => [each, `used by ${unit}`] as const),
      ),
    ];
  }
}

/** Tells whether a container's networks leave its ports unpublished. */
export function hidesPorts(networks: AttachmentRecord["networks"], keepsPorts = false): boolean {
  // As in Docker, a container that is only on the machines' own network needs no published port.
  const isDirect = networks.length > 0 && networks.every(({ own }) => own?.driver);
  return isDirect || (isInternal({ networks }) && !keepsPorts);
}

function routeClash(networks: AttachmentRecord["networks"], peer: Peer): NodeError | undefined {
  for (const { name, own } of networks) {
    const route = own && !own.driver && hiddenRoute(own.subnet, peer);
    if (!route) continue;
    const message = `cannot connect the container: the subnet ${own.subnet} of network ${name} overlaps this machine's route to ${route}`;
    return new NodeError("failed", message, { hint: ROUTE_HINT });
  }
  return undefined;
}
