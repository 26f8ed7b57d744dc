// Finds the ports that ufw blocks, and the commands that open them and close them again.
import { isOneOf } from "@flotilla/internal";
import { isInNetwork } from "./addresses.js";

/** One of a server's IPv4 addresses. */
interface LinkAddress {
  readonly link: string;
  readonly address: string;
}

/** A ufw that blocks incoming connections. */
export interface Ufw {
  readonly rules: readonly string[];
  /** Empty if the server has no `ip` yet. No rule for an interface or a destination counts then. */
  readonly addresses: readonly LinkAddress[];
  /** The interfaces with a default route. */
  readonly uplinks: readonly string[];
}

/** Reads the output of {@link UFW_SCRIPT}. Returns undefined if ufw is off. */
export function parseUfw(words: (fact: string) => string[]): Ufw | undefined {
  const rules = words("ufw").join(" ");
  if (rules === "") return undefined;
  const addresses = words("links").map((word) => {
    const [link = "", address = ""] = word.split(",");
    return { link, address };
  });
  return { rules: rules.split(";"), addresses, uplinks: words("uplinks") };
}

/** Ports that a machine needs open to one peer, or to everyone. */
export interface Opening {
  readonly protocol: "tcp" | "udp";
  readonly ports: readonly number[];
  readonly from?: string;
}

/** The ports of ingress. */
export const WEB: Opening = { protocol: "tcp", ports: [80, 443] };

/** The ports of the store, the API and the two tunnels. Any machine may become a manager. */
export function clusterOpenings(from: string): Opening[] {
  return [
    { protocol: "tcp", ports: [2379, 2380, 49153], from },
    { protocol: "udp", ports: [8473, 51873], from },
  ];
}

function ruleText({ protocol, ports, from }: Opening): string {
  const source = from === undefined ? "" : ` from ${from}`;
  return `allow proto ${protocol}${source} to any port ${ports.join()}`;
}

/** Returns the commands that open what ufw does not allow yet on the machine with the address `ip`. */
export function ufwCommands(
  ufw: Ufw | undefined,
  ip: string | undefined,
  wanted: readonly Opening[],
): string[] {
  if (ufw === undefined) return [];
  const own = ufw.addresses.filter(({ address }) => address === ip);
  const outward = ufw.addresses.filter(({ link }) => ufw.uplinks.includes(link));
  return wanted.flatMap((opening) => {
    // Behind NAT, no interface has the machine's address. Ingress listens on all of them.
    const targets = opening.from !== undefined && own.length > 0 ? own : [...own, ...outward];
    const rules = ufw.rules.filter((rule) => appliesTo(rule, targets));
    const ports = opening.ports.filter(
      (port) => !rules.some((rule) => allows(rule, opening, port)),
    );
    return ports.length === 0 ? [] : `ufw ${ruleText({ ...opening, ports })} comment flotilla`;
  });
}

/** Whether `ufw limit` applies to a TCP port. */
export function isLimited(ufw: Ufw | undefined, port: number): boolean {
  const isLimit = (rule: string): boolean =>
    optionOf(rule, "-j") === "ufw-user-limit" && hasPort(rule, "tcp", port);
  return ufw?.rules.some(isLimit) ?? false;
}

/**
 * Returns the commands that delete the set-up's rules, given the output of `ufw show added`. With
 * `peers`, only the rules for these addresses are deleted.
 */
export function undoCommands(added: string, peers?: readonly string[]): string[] {
  const patterns = [
    /^ufw allow from (?<from>[\d.]+) to any port (?<ports>[\d,]+) proto (?<protocol>tcp|udp) comment 'flotilla'$/gm,
    /^ufw allow (?<ports>[\d,]+)\/(?<protocol>tcp) comment 'flotilla'$/gm,
  ];
  return patterns
    .flatMap((pattern) => [...added.matchAll(pattern)])
    .flatMap(({ groups = {} }) => {
      const { from, ports = "", protocol } = groups;
      if (peers !== undefined && !peers.includes(from ?? "")) return [];
      const numbers = ports.split(",").map(Number);
      // An administrator may have given the same comment to a rule for other ports.
      const opening = (from === undefined ? [WEB] : clusterOpenings(from)).find(
        (each) => each.protocol === protocol && numbers.every((port) => each.ports.includes(port)),
      );
      return opening ? `ufw delete ${ruleText({ ...opening, ports: numbers })}` : [];
    });
}

function optionOf(rule: string, name: string): string | undefined {
  return new RegExp(` ${name} (\\S+)`).exec(rule)?.[1];
}

/** A rule for an interface or a destination applies only if that has one of the addresses. */
function appliesTo(rule: string, targets: readonly LinkAddress[]): boolean {
  const [name, destination] = [optionOf(rule, "-i"), optionOf(rule, "-d")];
  if (name === undefined && destination === undefined) return true;
  const isNamed = (link: string): boolean =>
    name?.endsWith("+") ? link.startsWith(name.slice(0, -1)) : link === (name ?? link);
  return targets.some(
    ({ link, address }) => isNamed(link) && isInNetwork(address, destination ?? address),
  );
}

function hasPort(rule: string, protocol: string, port: number): boolean {
  const ranges = (optionOf(rule, "--dports?") ?? "0:65535").split(",");
  return (
    (optionOf(rule, "-p") ?? protocol) === protocol &&
    ranges
      .map((range) => range.split(":"))
      .some(([first, last = first]) => Number(first) <= port && port <= Number(last))
  );
}

/** A rule for some clients counts for ingress: the administrator has chosen them, such as a CDN. */
function allows(rule: string, { protocol, from }: Opening, port: number): boolean {
  const option = (name: string): string | undefined => optionOf(rule, name);
  return (
    isOneOf(option("-j"), ["ACCEPT", "ufw-user-limit-accept"]) &&
    hasPort(rule, protocol, port) &&
    option("--sports?") === undefined &&
    (from === undefined
      ? option("--dports?") !== undefined || (option("-s") ?? option("-i")) === undefined
      : isInNetwork(from, option("-s") ?? "0.0.0.0/0"))
  );
}
