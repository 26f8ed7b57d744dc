// Finds the ports that firewalld blocks, and the commands that open them and close them again.
// Each rule goes into the running and the permanent configuration separately. A reload would drop the
// running rules of other programs, and --runtime-to-permanent would save them.
import { isIPv6 } from "node:net";
import { isInNetwork, linksOf, type ServerNetwork } from "../addresses.js";
import { type FirewallProgram, isToUndo, type Opening } from "./firewall.js";
import {
  type Configuration,
  type FirewalldState,
  PERMANENT,
  RUNNING,
  readState,
  type Scope,
  ZONES_SCRIPT,
  zonesIn,
} from "./firewalld-state.js";
import type { Permit, Zone } from "./firewalld-zones.js";

/**
 * Marks the set-up's rules, because firewalld has no comments and a new service needs a reload. Being
 * positive, it also leaves the zone's ordinary rules that drop or reject in force. It must not
 * change: `machine remove` and `flotillad uninstall` recognize the rules by it.
 */
const PRIORITY = 30153;

/** Connections to one port, from a peer or from everyone. */
interface Traffic {
  readonly protocol: Opening["protocol"];
  readonly port: number;
  readonly from: string | undefined;
}

/** firewalld. It is ignored while it does not run. */
export const FIREWALLD: FirewallProgram = {
  async read({ server, network, words }) {
    if (words("firewalld").length === 0) return undefined;
    const state = await readState(server);
    return {
      name: "firewalld",
      commandsToOpen: (opening, ip) => commandsToOpen(state, network, opening, ip),
    };
  },
  listScript: `if timeout 30 firewall-cmd --state >/dev/null 2>&1; then\n${ZONES_SCRIPT}\nfi`,
  undoCommands,
};

function ruleText({ protocol, port, from }: Traffic): string {
  const source = from === undefined ? "" : ` family="${familyOf(from)}" source address="${from}"`;
  return `rule priority="${PRIORITY}"${source} port port="${port}" protocol="${protocol}" accept`;
}

function command(scope: Scope, zone: Zone, verb: "add" | "remove", traffic: Traffic): string {
  return `firewall-cmd ${scope}--zone=${zone.name} --${verb}-rich-rule='${ruleText(traffic)}'`;
}

function familyOf(address: string | undefined): string {
  return isIPv6(address ?? "") ? "ipv6" : "ipv4";
}

function commandsToOpen(
  { running, permanent }: FirewalldState,
  network: ServerNetwork,
  { protocol, ports, from }: Opening,
  ip: string | undefined,
): string[] {
  const links = arrivalLinks(network, ip, from);
  return [running, permanent].flatMap((configuration) => {
    // A reload keeps each interface in its running zone, whereas a restart does not.
    const zones = links.flatMap((link) => [
      ...zoneOf(configuration, running.zones, link, from),
      ...zoneOf(configuration, configuration.zones, link, from),
    ]);
    const wanted = ports
      .map((port): Traffic => ({ protocol, port, from }))
      .filter((traffic) => !isForChosenClients(configuration, traffic));
    return [...new Set(zones)].flatMap((zone) =>
      wanted
        .filter((traffic) => !accepts(configuration, zone, traffic, ip))
        .map((traffic) => command(configuration.scope, zone, "add", traffic)),
    );
  });
}

/**
 * Tells whether a zone opens a port of ingress to its sources, which the administrator has chosen, such as a CDN.
 * A zone that trusts its sources with all ports says nothing about this one.
 */
function isForChosenClients(configuration: Configuration, traffic: Traffic): boolean {
  if (traffic.from !== undefined) return false;
  return configuration.zones
    .filter(({ sources }) => sources.length > 0)
    .flatMap(({ permits }) => permits)
    .filter(({ service, port }) => (service ?? port) !== undefined)
    .some((permit) => coversPort(configuration, permit, traffic));
}

/** Returns the interfaces on which the traffic arrives. An empty name stands for an unknown one. */
function arrivalLinks(
  network: ServerNetwork,
  ip: string | undefined,
  from: string | undefined,
): string[] {
  const own = ip === undefined ? [] : linksOf(network, ip);
  // Behind NAT, no interface has the machine's address. Ingress listens on all of them.
  const links = from !== undefined && own.length > 0 ? own : [...own, ...network.uplinks];
  return links.length > 0 ? links : [""];
}

/**
 * Returns the one zone that gets a packet. firewalld tries the zones by priority, then sources before
 * interfaces, then by name. The default zone gets the rest. `bindings` has the zones' interfaces.
 */
function zoneOf(
  configuration: Configuration,
  bindings: readonly Zone[],
  link: string,
  from: string | undefined,
): Zone[] {
  const { zones, defaultZone } = configuration;
  const isLink = (name: string): boolean =>
    name.endsWith("+") ? link.startsWith(name.slice(0, -1)) : link === name;
  const hasLink = ({ name }: Zone): boolean =>
    bindings.some((zone) => zone.name === name && zone.interfaces.some(isLink));
  const hasSource = ({ sources }: Zone): boolean =>
    sources.some((source) => isInSource(configuration, from, source));

  const byName = zones.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const matching = [...byName.filter(hasSource), ...byName.filter(hasLink)];
  const [first] = matching.toSorted((a, b) => a.priority - b.priority);
  return first === undefined ? zones.filter(({ name }) => name === defaultZone) : [first];
}

/** Without an address, tells whether the source stands for everyone. */
function isInSource({ sets }: Configuration, address: string | undefined, source: string): boolean {
  if (address === undefined) return source === "0.0.0.0/0";
  const networks = sets.get(source) ?? [source];
  return networks.some((network) => network === address || isInNetwork(address, network));
}

function accepts(
  configuration: Configuration,
  zone: Zone,
  traffic: Traffic,
  ip: string | undefined,
): boolean {
  return zone.permits.some(
    (permit) =>
      (permit.family === undefined || permit.family === familyOf(traffic.from)) &&
      (permit.destination === undefined || isInNetwork(ip ?? "", permit.destination)) &&
      coversClient(configuration, permit, traffic.from) &&
      coversPort(configuration, permit, traffic),
  );
}

/** A rule for some clients counts for ingress: the administrator has chosen them, such as a CDN. */
function coversClient(
  configuration: Configuration,
  { source, isInverted = false, service, port }: Permit,
  from: string | undefined,
): boolean {
  if (source === undefined) return true;
  if (from === undefined && (service ?? port) !== undefined) return true;
  return isInSource(configuration, from, source) !== isInverted;
}

/** `seen` has the services that include this permit, in case one includes itself. */
function coversPort(
  configuration: Configuration,
  { service, protocol, port = "0-65535" }: Permit,
  traffic: Traffic,
  seen: readonly string[] = [],
): boolean {
  if (service !== undefined) {
    const permits = seen.includes(service) ? [] : (configuration.services.get(service) ?? []);
    return permits.some((permit) => coversPort(configuration, permit, traffic, [...seen, service]));
  }
  const [first, last = first] = port.split("-");
  const isInRange = Number(first) <= traffic.port && traffic.port <= Number(last);
  return isInRange && (protocol === undefined || protocol === traffic.protocol);
}

function undoCommands(listing: string, unneeded?: readonly Opening[]): string[] {
  const scopes: Scope[] = [RUNNING, PERMANENT];
  return scopes.flatMap((scope) =>
    zonesIn(listing, scope).flatMap((zone) =>
      zone.richRules
        .flatMap(trafficOfOwnRule)
        .filter(({ port, ...rest }) => isToUndo({ ...rest, ports: [port] }, unneeded))
        .map((traffic) => command(scope, zone, "remove", traffic)),
    ),
  );
}

/** Returns nothing unless the set-up would write the rule in exactly this way. */
function trafficOfOwnRule(rule: string): Traffic[] {
  const from = / source address="([\da-f.:]+)"/i.exec(rule)?.[1];
  const port = Number(/ port="(\d+)"/.exec(rule)?.[1]);
  const protocol = rule.includes(' protocol="udp"') ? "udp" : "tcp";
  const traffic: Traffic = { protocol, port, from };
  return ruleText(traffic) === rule ? [traffic] : [];
}
