// Decides which names and addresses the containers keep. Proxies and other programs have them in their data.
import type { KeptIdentity } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { type Pair, sectionOf } from "../sides.js";
import { overlaps, type SavedNetwork } from "./networks.js";
import { note, type Row, someOf } from "./rows.js";

/** The names and addresses that a project's containers keep, by unit. */
export type Identities = Readonly<Record<string, KeptIdentity>>;

/** The facts that decide whether an address can be kept. */
export interface IdentityFacts {
  /** The networks that move. */
  readonly networks: readonly SavedNetwork[];
}

/** Returns what a project's containers keep, and a note for each that loses a name or an address. */
export function planIdentities(
  project: Pick<Project, "name" | "services">,
  pairs: readonly Pair[],
  facts: IdentityFacts,
): { identities: Identities; rows: Row[] } {
  const identities: Record<string, KeptIdentity> = {};
  const rows: Row[] = [];
  for (const pair of pairs) {
    const { container, service, unit } = pair;
    const hasGivenName = project.services[service]?.container_name !== undefined;
    const naming = hasGivenName ? {} : planName(pair);
    const { addresses, lost } = planAddresses(container, facts);

    const identity = { ...(naming.kept && { name: naming.kept }), addresses };
    if (naming.kept || Object.keys(addresses).length > 0) {
      identities[unit] = identity;
      // The pod has the network of the container that the others have joined.
      const isJoining = container.HostConfig.NetworkMode.startsWith("container:");
      const pod = isJoining ? undefined : sectionOf(pair).pod?.unit;
      if (pod !== undefined) identities[pod] = identity;
    }

    const name = nameOf(container);
    if (naming.replacement) {
      const hint = `if something names the container, write ${service} there instead`;
      rows.push(note(project.name, `${name} gets the name ${naming.replacement}`, hint));
    }
    if (lost.length > 0) {
      const hint = "if something has written that down, give it a name or a published port instead";
      rows.push(note(project.name, `${name} loses the address ${someOf(lost)}`, hint));
    }
  }
  return { identities, rows };
}

/** Returns the plan's general statement on names and addresses. */
export function identityNote(networks: readonly SavedNetwork[]): Row {
  const names = networks.map(({ network }) => network.Name).sort();
  const moving = names.length > 0 ? `these networks move: ${someOf(names)}; ` : "";
  return note(
    "all",
    `${moving}containers keep their names and addresses, unless a note says otherwise`,
    "the sites of Traefik, Caddy and nginx are compared; name any other with --url",
  );
}

function planName({ project, service, container, unit }: Pair): {
  kept?: string;
  replacement?: string;
} {
  const name = nameOf(container);
  const generated = unit.replace(/\.service$/, "").replace("@", "-");
  if (name === generated) return {};
  // After a gap in Docker's numbers, another replica has or will get this name.
  const isOfOtherReplica = name.replace(/\d+$/, "") === `${project}-${service}-`;
  return isOfOtherReplica ? { replacement: generated } : { kept: name };
}

function planAddresses(
  { NetworkSettings }: DockerContainer,
  { networks }: IdentityFacts,
): { addresses: Record<string, string>; lost: string[] } {
  const addresses: Record<string, string> = {};
  const lost: string[] = [];
  for (const [name, endpoint] of Object.entries(NetworkSettings.Networks ?? {})) {
    const { IPAddress: address, GlobalIPv6Address: ipv6, IPAMConfig } = endpoint;
    if (ipv6) lost.push(`${ipv6} (containers have IPv4 only)`);
    // A stopped container has no address, and a file repeats a fixed one.
    if (!address || IPAMConfig?.IPv4Address) continue;

    const saved = networks.find(({ network }) => network.Name === name);
    const obstacle = obstacleTo(address, name, saved);
    if (obstacle === undefined) addresses[name] = address;
    else lost.push(`${address} (${obstacle})`);
  }
  return { addresses, lost };
}

function obstacleTo(
  address: string,
  network: string,
  saved: SavedNetwork | undefined,
): string | undefined {
  // Docker would give the address to its next container.
  if (network === "bridge") return "Docker keeps its default bridge";
  if (
    saved?.pool === undefined ||
    !overlaps(saved.pool.ipRange ?? saved.pool.subnet, `${address}/32`)
  )
    return `${network} has other addresses in Flotilla`;
  const isFixedElsewhere = Object.values(saved.members).some(
    ({ IPAMConfig }) => IPAMConfig?.IPv4Address === address,
  );
  return isFixedElsewhere ? "it is the fixed one of a stopped container" : undefined;
}
