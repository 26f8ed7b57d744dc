import type { Pause } from "@flotilla/network";
import { START_TIMEOUT_MS } from "../../state/placement/arrivals.js";
import type { Replacement } from "../../state/rollouts/replacements.js";
import type { Attachment, NetworkView } from "./attachments.js";
import { collide, type HostPorts } from "./host-ports.js";
import { serviceKeysOf, servicesOf } from "./services.js";
import { WaitDeadlines } from "./wait-deadlines.js";

/** The attachment of a container or pod that is being replaced. */
interface Replaced {
  readonly unit: string;
  readonly machine: string;
  readonly networks: readonly { readonly name: string; readonly aliases: readonly string[] }[];
}

/** The input of {@link Pauses.plan}. */
export interface PauseFacts {
  readonly view: NetworkView;
  readonly replacements: readonly Replacement[];
  /** The containers of all live machines. */
  readonly attachments: readonly Attachment[];
  readonly unreachable: ReadonlySet<string>;
  readonly nowMs: number;
}

type Targets = Omit<Pause, "untilMs" | "waitMs">;

/** How long a pause lasts beyond one connection's wait. No record ends while the cluster has no leader. */
const PAUSE_MS_MAX = START_TIMEOUT_MS;

/** Decides at which of this machine's addresses and ports new connections wait for a replacement. */
export class Pauses {
  readonly #machineId: string;
  readonly #waitMs: number;
  readonly #deadlines: WaitDeadlines;
  /** The old container of each replacement, by `UNIT/MACHINE`. Its record is deleted when it stops. */
  #former = new Map<string, Attachment | undefined>();
  /** The old containers that are closed to other machines. */
  readonly #closed = new WeakSet<Attachment>();

  constructor(machineId: string, waitMs: number) {
    this.#machineId = machineId;
    this.#waitMs = waitMs;
    this.#deadlines = new WaitDeadlines(PAUSE_MS_MAX + waitMs);
  }

  /**
   * Also pauses the connections that other machines still send to a unit's old container here. Its stop
   * then need not wait until they have all heard of the replacement.
   */
  closeToOtherMachines(unit: string): void {
    const former = this.#former.get(keyOf({ unit, machine: this.#machineId }));
    if (former !== undefined) this.#closed.add(former);
  }

  /** Returns the present pauses. */
  plan(facts: PauseFacts): Pause[] {
    const { attachments, nowMs } = facts;
    const waitMs = this.#waitMs;
    const replacements = facts.replacements.map(({ unit, machine, record }) => ({
      unit: record.pod ?? unit,
      machine,
      networks: record.networks ?? [],
    }));
    this.#rememberContainers(replacements, attachments);

    const unserved = replacements.length > 0 ? unservedAddresses(facts) : new Map();
    const wanted = new Map<string, Targets>();
    for (const replaced of replacements) {
      const targets = this.#targetsOf(replaced, attachments, unserved);
      if (targets.addresses.length + targets.ports.length > 0) wanted.set(keyOf(replaced), targets);
    }

    const deadlines = this.#deadlines.update(wanted.keys(), nowMs);
    return [...deadlines].map(([key, untilMs]) => ({ ...wanted.get(key)!, untilMs, waitMs }));
  }

  #rememberContainers(replacements: readonly Replaced[], attachments: readonly Attachment[]): void {
    const known = this.#former;
    this.#former = new Map();
    for (const replaced of replacements) {
      const { unit, machine } = replaced;
      const present = attachments.find((each) => each.unit === unit && each.machine === machine);
      // A successor that serves is the old container of a replacement that follows at once.
      const former = present?.healthy ? present : (known.get(keyOf(replaced)) ?? present);
      this.#former.set(keyOf(replaced), former);
    }
  }

  #targetsOf(
    replaced: Replaced,
    attachments: readonly Attachment[],
    unserved: ReadonlyMap<string, string>,
  ): Targets {
    const former = this.#former.get(keyOf(replaced));
    const present = attachments.filter(({ unit }) => unit === replaced.unit);
    const containers = former === undefined ? present : [former, ...present];
    const isLocal = ({ machine }: Attachment): boolean => machine === this.#machineId;

    // Only the attachment has names with specifiers such as `%H` in their final form.
    const services = serviceKeysOf(former ?? replaced).flatMap((key) => unserved.get(key) ?? []);

    // Another unit may have taken over an address or a port of the old container.
    const open = attachments.filter(isOpen);
    const servedInSubnets = open.flatMap(subnetAddresses);
    const inSubnets = containers
      .flatMap(subnetAddresses)
      .filter((address) => !servedInSubnets.includes(address));

    const servedPorts = open.filter(isLocal).flatMap(portsOf);
    const ports = containers
      .filter(isLocal)
      .flatMap(portsOf)
      .filter((port) => !servedPorts.some((served) => collide(port, served)));

    const isClosed = former !== undefined && this.#closed.has(former) && services.length > 0;
    const isTakenOver = open.some(({ address }) => address === former?.address);
    return {
      addresses: [...services, ...inSubnets],
      ports,
      containers: isClosed && !isTakenOver ? [former.address] : [],
    };
  }
}

/** Tells whether other containers of its machine serve all published ports of a unit, so that none is paused. */
export function arePortsTakenOver(local: readonly Attachment[], unit: string): boolean {
  const own = local.filter((each) => each.unit === unit).flatMap(portsOf);
  const served = local.filter((each) => each.unit !== unit && isOpen(each)).flatMap(portsOf);
  return own.length > 0 && own.every((port) => served.some((other) => collide(port, other)));
}

/** Tells whether a container ends the pause of its addresses and ports. */
function isOpen({ healthy, listens }: Attachment): boolean {
  return healthy || listens === true;
}

/** Returns the addresses of the services that have no open container, by `NETWORK/ALIAS`. */
function unservedAddresses({ view, attachments, unreachable }: PauseFacts): Map<string, string> {
  const unserved = new Map<string, string>();
  const services = servicesOf(view.records.serviceAddress, attachments, unreachable);
  for (const [key, { address, backends }] of services) {
    if (!backends.some(isOpen)) unserved.set(key, address);
  }
  return unserved;
}

/** The firewall does not see the packets of macvlan and ipvlan networks. */
function subnetAddresses({ networks }: Attachment): string[] {
  return networks.flatMap(({ own }) => (own === undefined || own.driver ? [] : own.address));
}

function portsOf({ ports, ipv6Ports = [] }: Attachment): HostPorts[] {
  return [...ports, ...ipv6Ports];
}

function keyOf({ unit, machine }: Pick<Replaced, "unit" | "machine">): string {
  return `${unit}/${machine}`;
}
