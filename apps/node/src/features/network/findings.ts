import type { FindingCode, KnownFinding } from "@flotilla/client";
import { machineDown } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { allocateSubnet, findClash, type HostState, observeHost } from "@flotilla/network";
import {
  commandRunner,
  ineffectiveDockerRules,
  TUNNEL_PORTS,
  tablesBlockingInput,
} from "@flotilla/network/internal";
import { isReachable } from "../../api/is-reachable.js";
import type { NetworkView } from "./attachments.js";
import { hasProgram } from "./availability.js";
import { explained } from "./explained.js";
import type { FullTables } from "./full-tables.js";
import type { MachineNetwork } from "./machine-network.js";
import { policyTablesOf } from "./own-peer.js";
import { networkSettings } from "./settings.js";
import {
  CHOOSE_VXLAN,
  INSTALL_WIREGUARD,
  preventsSwitch,
  type Tunnel,
  type TunnelMachine,
  tunnelMachines,
} from "./tunnel-choice.js";

/** Returns an error as a finding about a machine. */
export function errorFinding(
  severity: KnownFinding["severity"],
  code: FindingCode,
  where: string,
  error: unknown,
): KnownFinding {
  const { hint = "see the daemon's log" } = explained(error) as { hint?: string };
  return { severity, code, where, what: messageOf(error), hint };
}

/** Checks this machine's part of the container network. */
export async function machineFindings(
  network: MachineNetwork,
  tables: FullTables,
  view: NetworkView,
  where: string,
): Promise<KnownFinding[]> {
  const { applied, failure } = network;
  if (failure !== undefined) return [errorFinding("error", "network-failed", where, failure)];
  if (applied === undefined) return [];
  const findings: KnownFinding[] = [];
  const warn = (code: FindingCode, what: string, hint: string): void => {
    findings.push({ severity: "warning", code, where, what, hint });
  };
  const silent = [...network.unreachable].flatMap((id) => view.machines.get(id)?.value ?? []);
  findings.push(...(await Promise.all(silent.map((peer) => unreachable(peer, applied, where)))));
  findings.push(...pathFindings(applied, view, where));
  findings.push(...(await tables.findings(where)));
  const observed = await observeHost();
  const clash = findClash(applied.range, observed);
  if (clash !== undefined) findings.push(errorFinding("error", "network-clash", where, clash));
  const policyClash = findClash(applied.range, policyTablesOf(observed));
  if (clash === undefined && policyClash !== undefined) {
    const hint = "remove that route, which ip route show table all lists, or choose another range";
    warn("network-clash", `${policyClash.message} in another routing table`, hint);
  }
  if (!hasProgram("conntrack")) {
    const what =
      "conntrack is not on PATH, so connections to a dead container hang until they time out";
    warn("network-no-conntrack", what, "install the package conntrack");
  }
  for (const table of await tablesBlockingInput(commandRunner())) {
    const what = `the firewall table ${table} refuses input by default, which blocks the containers' DNS`;
    const hint =
      table === "inet firewalld"
        ? "run firewall-cmd --zone=trusted --add-interface=flotilla+"
        : "accept input on the interfaces flotillav* there; with ufw, run ufw allow in on flotillav+";
    warn("network-input-blocked", what, hint);
  }
  const rules = await ineffectiveDockerRules(commandRunner(), applied);
  if (rules.length > 0) {
    const what = `these rules of DOCKER-USER do not apply to Flotilla's containers: ${rules.join("; ")}`;
    const hint =
      "match the interfaces flotilla+, or a published port with -m conntrack --ctorigdstport PORT; to keep a container from the outside, make its networks internal";
    warn("network-docker-rules", what, hint);
  }
  return findings;
}

/** A firewall is to blame only if the machine answers outside the tunnel. */
async function unreachable(
  { name, api }: { readonly name: string; readonly api: string },
  { backend }: HostState,
  where: string,
): Promise<KnownFinding> {
  const isUp = await isReachable(api);
  return {
    severity: "error",
    code: "network-unreachable",
    where,
    key: name,
    what: `containers here cannot reach those on ${name}: it does not answer ${isUp ? "through the tunnel" : "at all"}`,
    hint: isUp
      ? `allow UDP port ${TUNNEL_PORTS[backend]} between the machines`
      : `check that ${name} is on and connected to the network`,
    causedBy: [machineDown(name)],
  };
}

/** Reports all paths from this machine that drop large packets as one finding. */
function pathFindings({ peers }: HostState, view: NetworkView, where: string): KnownFinding[] {
  const limited = [...view.machines].flatMap(([id, { value }]) => {
    const subnet = view.records.subnet.get(id)?.value.subnet;
    const mtu = peers.find((peer) => peer.subnet === subnet)?.mtu;
    return mtu === undefined ? [] : [{ name: value.name, mtu }];
  });
  if (limited.length === 0) return [];
  const names = limited.map(({ name }) => name).sort();
  const mtu = Math.min(...limited.map((path) => path.mtu));
  return [
    {
      severity: "warning",
      code: "network-mtu",
      where,
      what: `the path to ${names.join(", ")} drops large packets, so the tunnel's MTU for it was lowered to ${mtu}`,
      hint: `fix the MTU of the VPN or switch between the machines, or confirm it with --network-mtu=${mtu} on all machines`,
      // The two ends of one path are one problem.
      causedBy: names.map((name) => ({ codes: ["network-mtu"], where: name })),
    },
  ];
}

/** Checks the leader's assignments. */
export function clusterFindings({ records, machines }: NetworkView): KnownFinding[] {
  const settings = networkSettings({ records });
  if (settings === undefined) return [];
  const { range, serviceRange } = settings;
  const findings = encryptionFindings(settings, tunnelMachines({ records, machines }));
  const leased = new Set([...records.subnet.values()].map(({ value }) => value.subnet));
  const isFull = allocateSubnet(range, leased, serviceRange) === undefined;
  for (const [id, { value: peer }] of records.networkPeer) {
    const where = (machines.get(id) ?? records.member.get(id))?.value.name ?? id;
    const add = (
      severity: KnownFinding["severity"],
      code: FindingCode,
      what: string,
      hint: string,
    ): void => {
      findings.push({ severity, code, where, what, hint });
    };
    if (!records.subnet.has(id) && isFull) {
      const hint = "remove unused machines, or set a --network-range that contains this one";
      add("error", "network-no-subnet", `${range} has no free subnet for this machine`, hint);
    }
    if (peer.requiredRange !== undefined && peer.requiredRange !== range) {
      const what = `--network-range is ${peer.requiredRange}, but the cluster uses ${range}`;
      const hint =
        "give all machines the same range; while containers are connected, it can only widen";
      add("warning", "network-range-differs", what, hint);
    }
  }
  return findings;
}

/** Names the machines that keep a cluster on a VXLAN which no admin has chosen. */
function encryptionFindings(tunnel: Tunnel, machines: readonly TunnelMachine[]): KnownFinding[] {
  if (tunnel.backend !== "vxlan" || tunnel.vxlanChosenBy !== undefined) return [];
  if (machines.length < 2) return [];
  return machines.filter(preventsSwitch).map(({ name, option }) => {
    const cause =
      option === "vxlan" ? "asks for VXLAN" : "has no WireGuard in its kernel, or no wg";
    return {
      severity: "error",
      code: "network-unencrypted",
      where: name,
      what: `container traffic in the whole cluster is unencrypted, because this machine ${cause}`,
      hint: `on each machine, ${INSTALL_WIREGUARD}, and restart flotillad; then repeat a manager's set-up with --network-backend=wireguard, and restart its flotillad; or, ${CHOOSE_VXLAN}`,
    };
  });
}
