// Decides whether a server joins directly or through the underlay, the WireGuard network below the cluster.
// A closed port is no reason for the underlay: if the two share a network, the port check names that port.
import { lookup } from "node:dns/promises";
import { isIPv4 } from "node:net";
import type { JoinRole, MemberInfo, ProbeResult } from "@flotilla/client";
import { sshHost } from "@flotilla/client/internal/context";
import { CliError } from "../../../errors.js";
import { addressNear, isPublic } from "./addresses.js";
import { UNDERLAY } from "./firewalls/firewall.js";
import type { ServerFacts } from "./inspect.js";
import { hasClient, type Probe, probeFrom } from "./probes.js";
import type { Server } from "./server.js";

/** A server's place in the underlay. */
export type Underlay =
  /** The other machines connect to it at `endpoint`. */
  | { readonly kind: "exposed"; readonly endpoint: string; readonly reason: string }
  /** It connects to the cluster's machines, or else to the exposed machine `relay`. */
  | { readonly kind: "behind-nat"; readonly relay?: string; readonly reason: string };

/** The machine that stands for the cluster in the tests. `port` is one on which it listens. */
export interface Contact {
  readonly ip: string | undefined;
  readonly port: number;
  readonly probe: Probe;
}

/** The cluster that the servers join. */
interface Destination {
  readonly members: readonly Pick<MemberInfo, "id" | "name" | "distant">[];
  readonly contact: Contact;
}

/** A server, with the address that it would have in a direct join. */
export interface Candidate {
  readonly server: Pick<Server, "run" | "label" | "address" | "directHost">;
  readonly facts: Pick<ServerFacts, "network" | "machineId" | "ip">;
  readonly ip: string | undefined;
}

/** The options that limit the choice. */
interface Wishes {
  /** The value of `--public-ip`. */
  readonly given?: string | undefined;
  /** The server has its own listeners, which the underlay would not reach. */
  readonly isFixed?: boolean;
  readonly role?: JoinRole | undefined;
}

const NO_ANSWER = "00:00:00:00:00:00";

/**
 * Returns each server's place in the underlay, or undefined for one that joins directly. Without
 * `cluster`, the first server creates it. Throws if a server has no path at all.
 */
export async function choosePaths(
  candidates: readonly Candidate[],
  cluster: Destination | undefined,
  wishes: Wishes,
): Promise<(Underlay | undefined)[]> {
  const [first] = candidates;
  if (first === undefined) return [];
  const contact = cluster?.contact ?? contactOf(first);
  let relay = cluster?.members.find(({ distant }) => distant?.exposed)?.name;

  async function choose(candidate: Candidate): Promise<Underlay | undefined> {
    const { given, isFixed } = wishes;
    const { machineId, ip } = candidate.facts;
    const distant = cluster?.members.find(({ id }) => id === machineId)?.distant;
    if (distant?.exposed) {
      const endpoint = given ?? distant.endpoint ?? "";
      return { kind: "exposed", endpoint, reason: given ? "as given" : "as before" };
    }
    if (distant) return behindNat(contact, relay, "as before");
    const isFounder = cluster === undefined && candidate === first;
    const isSettled = ip !== undefined || isFixed || (given !== undefined && !isPublic(given));
    return isFounder || isSettled ? undefined : await observe(candidate, contact, relay, given);
  }

  const paths: (Underlay | undefined)[] = [];
  for (const candidate of candidates) {
    const { label } = candidate.server;
    const path = await choose(candidate);
    if (path !== undefined && wishes.role === "manager") {
      throw new CliError(`cannot add ${label} as a manager: NAT separates it from the cluster`, {
        hint: "leave out --role, which makes it a worker",
      });
    }
    if (path?.kind === "exposed") relay ??= label;
    paths.push(path);
  }
  return paths;
}

function contactOf({ server, facts, ip }: Candidate): Contact {
  return { ip, port: Number(facts.network.sshPort), probe: (body) => probeFrom(server, body) };
}

function behindNat({ ip = "" }: Contact, relay: string | undefined, reason: string): Underlay {
  return { kind: "behind-nat", ...(relay && !isPublic(ip) && { relay }), reason };
}

/** Tests the connections between a new server and the cluster. */
async function observe(
  candidate: Candidate,
  contact: Contact,
  relay: string | undefined,
  given: string | undefined,
): Promise<Underlay | undefined> {
  const { server } = candidate;
  const { network } = candidate.facts;
  const { ip: clusterIp = "" } = contact;
  const ip = candidate.ip ?? network.publicAddresses[0] ?? network.privateAddresses[0] ?? "";
  if (!isIPv4(clusterIp) || !isIPv4(ip) || clusterIp.startsWith("127.")) return undefined;
  // SSH may have reached a public server through a VPN. That is a wrong address, but no NAT.
  if (isPublic(clusterIp) && [ip, ...network.publicAddresses].some(isPublic)) return undefined;

  const failed = await tryDirectPath(candidate, ip, contact);
  if (failed === undefined) return undefined;
  const { outward, inward } = failed;
  const unreached = `because ${clusterIp} cannot reach it at ${ip}`;
  if (isPublic(clusterIp)) return behindNat(contact, relay, unreached);

  // Some clouds answer for all addresses with one MAC address, which then says nothing.
  const isProxied = inward.neighbour !== NO_ANSWER && inward.neighbour === outward.neighbour;
  const isOtherLan =
    network.privateAddresses.includes(clusterIp) || (inward.neighbour !== undefined && !isProxied);
  const mayShareNetwork = !isOtherLan && addressNear(network, clusterIp) !== undefined;
  const endpoint = given ?? (await publicAddressOf(candidate));
  if (endpoint !== undefined) {
    const isCertain = given !== undefined || network.publicAddresses.includes(endpoint);
    const isExposed =
      (isCertain && !mayShareNetwork) || (await passesNat(candidate, contact, endpoint));
    const reason = `because it cannot reach the cluster at ${clusterIp}`;
    if (isExposed) return { kind: "exposed", endpoint, reason };
  }

  if (mayShareNetwork) return undefined;
  // It is behind a second router inside the cluster's network, as a virtual machine may be.
  const isNested = outward.source !== undefined && outward.neighbour === undefined;
  if (isNested) return { kind: "behind-nat", reason: unreached };
  if (relay !== undefined) return behindNat(contact, relay, unreached);
  if (!isOtherLan) return undefined;
  throw new CliError(
    `cannot set up ${server.label}: it is not in the network of ${clusterIp}, and neither has a public address`,
    {
      hint: `first add a server with a public address, through which both connect. If they do share a network, add --public-ip ${ip}`,
    },
  );
}

/**
 * Connects in both directions, and returns the results if they show no direct path. One connection
 * that arrives unchanged proves such a path, and so does a shared link.
 */
async function tryDirectPath(
  { server, facts: { network } }: Candidate,
  ip: string,
  { ip: clusterIp = "", port, probe }: Contact,
): Promise<{ readonly outward: ProbeResult; readonly inward: ProbeResult } | undefined> {
  const outward = await probeFrom(server, { address: clusterIp, port });
  const client = outward.source && { client: outward.source };
  const inward = await probe({ address: ip, port: Number(network.sshPort), ...client });
  if (inward === undefined || inward.hasClient) return undefined;
  if (network.macAddresses.includes(inward.neighbour ?? "")) return undefined;

  // A private address of the cluster must be the source, or the connection has used another network.
  const isFromCluster = inward.source?.startsWith(`${clusterIp}:`) || isPublic(clusterIp);
  if (inward.source && isFromCluster && (await hasClient(server, inward.source))) return undefined;
  return { outward, inward };
}

/** Tells whether the cluster reaches a server's sshd at a public address, and is behind NAT on the way. */
async function passesNat(
  { server, facts }: Candidate,
  { probe }: Contact,
  address: string,
): Promise<boolean> {
  const source = (await probe({ address, port: Number(facts.network.sshPort) }))?.source;
  return source !== undefined && !(await hasClient(server, source));
}

/** Returns a server's own public address, or else the one that its provider translates to a private one. */
async function publicAddressOf({ server, facts }: Candidate): Promise<string | undefined> {
  const { reachedAt, publicAddresses, sshPort } = facts.network;
  if (publicAddresses.includes(reachedAt)) return reachedAt;
  if (publicAddresses.length > 0) return publicAddresses[0];
  // A router that forwards another port to sshd forwards only that.
  const [, typedPort = sshPort] = sshHost(server.address).port;
  const host = typedPort === sshPort ? server.directHost : undefined;
  if (host === undefined) return undefined;
  const found = await lookup(host, 4).catch(() => undefined);
  return found && isPublic(found.address) ? found.address : undefined;
}

/** Describes a place in the underlay as a step of the plan. */
export function underlayStep(underlay: Underlay): string {
  const port = `UDP port ${UNDERLAY.ports[0]}`;
  const way =
    underlay.kind === "exposed"
      ? `accept WireGuard from the cluster on ${port} of ${underlay.endpoint}`
      : `connect through WireGuard to ${port} of ${underlay.relay ?? "the cluster's machines"}`;
  return `${way}, ${underlay.reason}`;
}
