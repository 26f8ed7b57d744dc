import { isIPv4 } from "node:net";
import {
  isDistantRole,
  planUnderlay,
  type UnderlayMachine,
  type UnderlayState,
} from "@flotilla/network/internal";
import { isLoopback, parseAddress } from "../../address.js";
import type { Config } from "../../config/options.js";
import { hasUnderlay, underlayLinkOf, underlayRole } from "../../state/membership/distant.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { networkSettings } from "../network/index.js";

type View = Pick<ClusterView, "records">;

/** The kinds of records from which a machine's underlay follows. */
export const UNDERLAY_INPUTS = [
  "underlayLink",
  "underlayKey",
  "member",
  "subnet",
  "networkSettings",
  "trial",
] as const;

/** Tells whether the underlay can carry an address. */
export function isRoutable(address: string): boolean {
  return isIPv4(address) && !isLoopback(address);
}

/** Returns the underlay that the records give a machine. Undefined if it has none, or no key yet. */
export function underlayStateOf(view: View, machineId: string): UnderlayState | undefined {
  if (!hasUnderlay(view)) return undefined;
  const all = underlayMachines(view);
  const own = all.find(({ id }) => id === machineId);
  const others = all.filter((machine) => machine !== own);
  return own && planUnderlay(own, others, networkSettings(view)?.range);
}

/** Adds the facts that only a machine's own configuration has. `routed` are the host's ports that routes lead to. */
export function withListeners(
  state: UnderlayState,
  config: Config,
  routed: readonly number[] = [],
): UnderlayState {
  const portsOf = (...options: `listen-${"api" | "client" | "peer"}`[]): number[] =>
    options.map((option) => parseAddress(config[option]).port).filter(Boolean);
  const ports = portsOf("listen-api", "listen-client", "listen-peer");
  const ofStore = state.role === "manager" ? portsOf("listen-client") : [];
  const openPorts = [...portsOf("listen-api"), ...ofStore, ...routed];
  // Behind a cloud's NAT, the machine's address is on none of its links, and it listens on all.
  const isTranslated = parseAddress(config["listen-api"]).host === "0.0.0.0";
  return { ...state, ports, openPorts, claimsAddress: state.claimsAddress || isTranslated };
}

/** Lists the machines that have a key, in the same order on every machine. */
function underlayMachines(view: View): UnderlayMachine[] {
  const { member, underlayKey, underlayLink, subnet } = view.records;
  const machines: UnderlayMachine[] = [];
  for (const id of [...new Set([...member.keys(), ...underlayLink.keys()])].sort()) {
    const record = member.get(id)?.value;
    const link = underlayLinkOf(view, id);
    const publicKey = (link ?? underlayKey.get(id)?.value)?.publicKey;
    const address = link?.address ?? record?.ip ?? "";
    if (publicKey === undefined || !isRoutable(address)) continue;
    // A removed machine keeps its path for a moment, to learn of its removal. A restored one is gone.
    if (record?.removedByRestore) continue;
    machines.push({
      id,
      name: record?.name ?? address,
      role: underlayRole(view, id),
      address,
      publicKey,
      endpoint: link?.endpoint ?? link?.localEndpoint,
      clusterEndpoints: link?.clusterEndpoints,
      subnet: subnet.get(id)?.value.subnet,
      hasStaleRoutes: link?.hasStaleRoutes,
    });
  }
  return withoutDuplicates(machines);
}

/**
 * WireGuard knows a peer by its key, and an address has one route. A worker publishes its own key, so it
 * yields to the others.
 */
function withoutDuplicates(machines: readonly UnderlayMachine[]): UnderlayMachine[] {
  const rank = ({ role }: UnderlayMachine): number =>
    role === "manager" ? 0 : isDistantRole(role) ? 1 : 2;
  const seen = new Set<string>();
  return machines
    .toSorted((a, b) => rank(a) - rank(b))
    .filter(({ publicKey, address }) => {
      if (seen.has(publicKey) || seen.has(address)) return false;
      seen.add(publicKey).add(address);
      return true;
    });
}
