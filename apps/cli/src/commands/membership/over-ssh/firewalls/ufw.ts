// Finds the ports that ufw blocks, and the commands that open them and close them again.
import { isOneOf } from "@flotilla/internal";
import { isInNetwork, type LinkAddress, type ServerNetwork } from "../addresses.js";
import { type FirewallProgram, isToUndo, type Opening } from "./firewall.js";

/** ufw. It is ignored while it is off, or allows incoming connections by default. */
export const UFW: FirewallProgram = {
  async read({ network, words }) {
    const text = words("ufw").join(" ");
    if (text === "") return undefined;
    const rules = text.split(";");
    return {
      name: "ufw",
      commandsToOpen: (opening, ip) => commandsToOpen(rules, network, opening, ip),
      loginWarning: (sshPort) => loginWarning(rules, sshPort),
    };
  },
  listScript: "if command -v ufw >/dev/null; then LC_ALL=C ufw show added; fi",
  undoCommands,
};

function ruleText({ protocol, ports, from }: Opening): string {
  const source = from === undefined ? "" : ` from ${from}`;
  return `allow proto ${protocol}${source} to any port ${ports.join()}`;
}

/** On a server without `ip`, no rule for an interface or a destination counts. */
function commandsToOpen(
  rules: readonly string[],
  { linkAddresses, uplinks }: ServerNetwork,
  opening: Opening,
  ip: string | undefined,
): string[] {
  const own = linkAddresses.filter(({ address }) => address === ip);
  const outward = linkAddresses.filter(({ link }) => uplinks.includes(link));
  // Behind NAT, no interface has the machine's address. Ingress listens on all of them.
  const targets = opening.from !== undefined && own.length > 0 ? own : [...own, ...outward];
  const applying = rules.filter((rule) => appliesTo(rule, targets));
  const ports = opening.ports.filter(
    (port) => !applying.some((rule) => allows(rule, opening, port)),
  );
  return ports.length === 0 ? [] : [`ufw ${ruleText({ ...opening, ports })} comment flotilla`];
}

function loginWarning(rules: readonly string[], sshPort: string): string | undefined {
  const isLimit = (rule: string): boolean =>
    optionOf(rule, "-j") === "ufw-user-limit" && hasPort(rule, "tcp", Number(sshPort));
  if (!rules.some(isLimit)) return undefined;
  return (
    "ufw refuses the sixth SSH connection from one address within 30 seconds. " +
    "Commands share one, except for flotilla ssh and on Windows; " +
    `to lift the limit, run ufw allow ${sshPort}/tcp there`
  );
}

function undoCommands(added: string, unneeded?: readonly Opening[]): string[] {
  const patterns = [
    /^ufw allow from (?<from>[\d.]+) to any port (?<ports>[\d,]+) proto (?<protocol>tcp|udp) comment 'flotilla'$/gm,
    /^ufw allow (?<ports>[\d,]+)\/(?<protocol>tcp|udp) comment 'flotilla'$/gm,
  ];
  return patterns
    .flatMap((pattern) => [...added.matchAll(pattern)])
    .flatMap(({ groups = {} }) => {
      const { from, ports = "", protocol } = groups;
      const opening: Opening = {
        protocol: protocol === "udp" ? "udp" : "tcp",
        ports: ports.split(",").map(Number),
        from,
      };
      return isToUndo(opening, unneeded) ? `ufw delete ${ruleText(opening)}` : [];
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
