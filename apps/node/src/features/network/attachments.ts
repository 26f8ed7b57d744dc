import { parseUnitFile } from "@flotilla/units";
import { readComposeSection } from "@flotilla/units/internal";
import type { Records } from "../../state/records.js";
import { versionOfSwitches } from "../../state/rollouts/replacements.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The part of the view that the network's readers need. */
export type NetworkView = Pick<ClusterView, "records" | "machines">;

/** The name of the only `networkSettings` record. */
export const SETTINGS_NAME = "cluster";

/** A running container's place on the network. */
export type Attachment = Records["attachment"] & {
  readonly unit: string;
  readonly machine: string;
};

/** The attachment of each record of a view. */
const LOCATED = new WeakMap<object, Attachment>();

/**
 * Returns the attachments on machines that are up, except those outside their machine's subnet. An unchanged
 * record gives the same object each time.
 */
export function liveAttachments(view: NetworkView): Attachment[] {
  const found: Attachment[] = [];
  for (const [key, record] of view.records.attachment) {
    const attachment = LOCATED.getOrInsertComputed(record, () => {
      const [unit = "", machine = ""] = key.split("/");
      return { ...record.value, unit, machine };
    });
    const { machine, address } = attachment;
    if (view.machines.has(machine) && isInOwnSubnet(view, machine, address)) found.push(attachment);
  }
  return found;
}

/** Tells whether a container of a machine can have this address. */
export function isInOwnSubnet(view: NetworkView, machine: string, address: string): boolean {
  const prefix = subnetPrefix(view, machine);
  return prefix !== undefined && address.startsWith(prefix) && address !== `${prefix}1`;
}

/** Returns the machine in an attachment's key. */
export function machineOfAttachment(key: string): string {
  return key.slice(key.lastIndexOf("/") + 1);
}

/**
 * Tells whether another healthy container has one of the aliases of a container on this machine. The name
 * of a service counts only within its project: many projects have an `app` on the network of their proxy.
 */
export function hasOtherReplica(
  view: NetworkView & Pick<ClusterView, "units">,
  own: Attachment | undefined,
): boolean {
  if (own === undefined) return false;
  for (const [key, { value }] of view.records.attachment) {
    if (!value.healthy || key === `${own.unit}/${own.machine}`) continue;
    if (!view.machines.has(machineOfAttachment(key))) continue;
    const [unit = ""] = key.split("/");
    const shared = sharedAliases(own, value);
    if (shared.some((alias) => !areNamesakes(view, alias, [own.unit, unit]))) return true;
  }
  return false;
}

/** Returns the aliases that two containers both have on one network. */
function sharedAliases(one: Records["attachment"], other: Records["attachment"]): string[] {
  return one.networks.flatMap(({ name, aliases }) => {
    const network = other.networks.find((candidate) => candidate.name === name);
    return aliases.filter((alias) => network?.aliases.includes(alias));
  });
}

/** Tells whether two units are known to be the services of this name in different projects. */
function areNamesakes(
  view: Pick<ClusterView, "units">,
  service: string,
  units: readonly [string, string],
): boolean {
  const [one, other] = units.map((unit) => {
    const file = view.units.get(unit)?.value;
    return file && readComposeSection(parseUnitFile(file.content));
  });
  return one?.service === service && other?.service === service && one.project !== other.project;
}

/** Returns a value that changes whenever a network record changes or a machine comes or goes. */
export function networkRevision(
  view: Pick<ClusterView, "records" | "versionOf" | "machinesVersion">,
): string {
  const leases = view.versionOf("networkSettings", "subnet", "serviceAddress", "networkAddress");
  const pools = view.versionOf("networkPool", "keptIdentity", "trial");
  const reports = view.versionOf("networkPeer", "attachment", "member", "underlayLink");
  return `${leases + pools + reports + view.machinesVersion} ${versionOfSwitches(view)}`;
}

/** Subnets are always /24. */
function subnetPrefix(view: NetworkView, machine: string): string | undefined {
  const subnet = view.records.subnet.get(machine)?.value.subnet;
  return subnet?.slice(0, subnet.lastIndexOf(".") + 1);
}

/**
 * Returns the addresses from which the containers in a view may connect, on any machine. A service's only
 * container uses the service's address, and one in a network's own subnet uses its address there.
 */
export function containerAddresses({ records }: NetworkView): string[] {
  const attached = [...records.attachment.values()].flatMap(({ value }) => [
    value.address,
    ...value.networks.flatMap(({ own }) => own?.address ?? []),
  ]);
  const services = [...records.serviceAddress.values()].map(({ value }) => value.address);
  return [...attached, ...services];
}
