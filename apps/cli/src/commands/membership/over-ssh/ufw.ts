// Finds the ports that ufw blocks, and the commands that open them.
import { isWithin } from "./addresses.js";

/** Prints ufw's rules as iptables has them, which spells out the ports of application profiles. */
export const UFW_SCRIPT = `if has ufw && LC_ALL=C ufw status verbose | grep -qE '^Default: (deny|reject) .incoming'; then
  echo "ufw=on$(iptables -w -S ufw-user-input | tr '\\n' ';')"
fi`;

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

/** Returns the commands that open what `rules` does not allow yet. Without rules, ufw is off. */
export function ufwCommands(rules: string | undefined, wanted: readonly Opening[]): string[] {
  if (rules === undefined) return [];
  return wanted.flatMap(({ protocol, ports, from }) => {
    const closed = ports.filter(
      (port) => !rules.split(";").some((rule) => allows(rule, protocol, port, from)),
    );
    if (closed.length === 0) return [];
    const source = from === undefined ? "" : ` from ${from}`;
    return `ufw allow proto ${protocol}${source} to any port ${closed.join()} comment flotilla`;
  });
}

/** A rule for some clients counts for ingress: the administrator has chosen them, such as a CDN. */
function allows(rule: string, protocol: string, port: number, from: string | undefined): boolean {
  const option = (name: string): string | undefined =>
    new RegExp(` ${name} (\\S+)`).exec(rule)?.[1];
  const ranges = (option("--dports?") ?? "0:65535").split(",").map((each) => each.split(":"));
  return (
    /^(ACCEPT|ufw-user-limit-accept)$/.test(option("-j") ?? "") &&
    (option("-p") ?? protocol) === protocol &&
    ranges.some(([first, last = first]) => Number(first) <= port && port <= Number(last)) &&
    (from === undefined
      ? option("--dports?") !== undefined || (option("-s") ?? option("-i")) === undefined
      : isWithin(from, option("-s") ?? "0.0.0.0/0"))
  );
}
