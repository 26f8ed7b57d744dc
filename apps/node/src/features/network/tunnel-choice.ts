// Traffic between machines is encrypted unless an admin has chosen VXLAN.
import type { Backend } from "@flotilla/network";
import type { Config } from "../../config/options.js";
import type { Records } from "../../state/records.js";
import type { NetworkView } from "./attachments.js";
import { type NetworkSettings, networkSettings } from "./settings.js";

/** The cluster's tunnel, as its settings record it. */
export type Tunnel = Pick<NetworkSettings, "backend" | "vxlanChosenBy">;

/** One machine's part in the choice of the tunnel. */
export interface TunnelMachine {
  readonly id: string;
  readonly name: string;
  /** Its options are an admin's. A worker's are not, because any join token can add one. */
  readonly isManager: boolean;
  /** Its `network-backend` option, unless that is `auto`. */
  readonly option: Backend | undefined;
  /** False if it has container networks off, and so no tunnel. */
  readonly hasNetwork: boolean;
  readonly wireguard: "kernel" | "wireguard-go" | undefined;
  /** It has a subnet, so the others have routes to it. */
  readonly isConnected: boolean;
}

/** The machine that decides. With container networks off, it has no record of its option. */
export interface Decider {
  readonly machineId: string;
  readonly config: Pick<Config, "name" | "network-backend">;
}

/** The fix for a machine that cannot encrypt. */
export const INSTALL_WIREGUARD: string =
  "install wireguard-tools, and wireguard-go if the kernel has no WireGuard";

/** The alternative to it. */
export const CHOOSE_VXLAN: string =
  "to do without encryption, repeat a manager's set-up with --network-backend=vxlan, and restart its flotillad";

/** Returns the tunnel for these machines. */
export function chooseTunnel(
  current: Tunnel | undefined,
  machines: readonly TunnelMachine[],
): Tunnel {
  if (machines.some(({ option }) => option === "wireguard")) return { backend: "wireguard" };

  const vxlanChosenBy = chooserOf(current, machines);
  if (vxlanChosenBy !== undefined) return { backend: "vxlan", vxlanChosenBy };

  // A switch could cut off machines that already use VXLAN, as after a fallback of 0.7.0. A single
  // machine has sent nothing that way, so the tunnel to its first peer is encrypted.
  const networked = machines.filter(({ hasNetwork }) => hasNetwork);
  const isInUse = networked.length === 1 || networked.filter((one) => one.isConnected).length > 1;
  const mustStay = current?.backend === "vxlan" && isInUse && networked.some(preventsSwitch);
  return { backend: mustStay ? "vxlan" : "wireguard" };
}

/** Tells whether a machine keeps a cluster on VXLAN. Only an admin may trade that for the slow wireguard-go. */
export function preventsSwitch({ hasNetwork, wireguard, option }: TunnelMachine): boolean {
  return hasNetwork && (wireguard !== "kernel" || option === "vxlan");
}

/** The choice outlasts the manager that has made it, but ends if that manager drops its option. */
function chooserOf(
  current: Tunnel | undefined,
  machines: readonly TunnelMachine[],
): string | undefined {
  const recorded = current?.vxlanChosenBy;
  const isWithdrawn = machines.some(({ id, option }) => id === recorded && option !== "vxlan");
  if (recorded !== undefined && !isWithdrawn) return recorded;
  return machines.find(({ isManager, option }) => isManager && option === "vxlan")?.id;
}

/** Lists the machines that have container networks on, whether up or down, and the deciding manager. */
export function tunnelMachines(view: NetworkView, decider?: Decider): TunnelMachine[] {
  const { records } = view;
  const machines = [...records.networkPeer].flatMap(([id, { value: peer }]): TunnelMachine[] => {
    const member = records.member.get(id)?.value;
    const live = view.machines.get(id)?.value;
    if (member?.removed && live === undefined) return [];
    return [
      {
        id,
        name: (live ?? member)?.name ?? id,
        // A cluster that was assembled by hand has no roles.
        isManager: member?.role !== "worker",
        option: peer.requiredBackend,
        hasNetwork: true,
        wireguard: wireguardOf(peer),
        isConnected: records.subnet.has(id),
      },
    ];
  });
  if (decider === undefined || records.networkPeer.has(decider.machineId)) return machines;

  const { name, "network-backend": option } = decider.config;
  const own: TunnelMachine = {
    id: decider.machineId,
    name,
    isManager: true,
    option: option === "auto" ? undefined : option,
    hasNetwork: false,
    wireguard: undefined,
    isConnected: false,
  };
  return [...machines, own];
}

/** Returns the recorded tunnel, or the one that the first container will get. */
export function tunnelOf(view: NetworkView): Tunnel {
  return networkSettings(view) ?? chooseTunnel(undefined, tunnelMachines(view));
}

/** Returns a machine's implementation of WireGuard, if it has one. */
export function wireguardOf(peer: Records["networkPeer"]): TunnelMachine["wireguard"] {
  if (peer.wireguardKey === undefined) return undefined;
  return peer.wireguardUserspace ? "wireguard-go" : "kernel";
}
