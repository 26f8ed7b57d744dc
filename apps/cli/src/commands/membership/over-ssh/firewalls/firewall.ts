// The ports that a machine needs, and the interface of the firewalls that the set-up can open.
import type { ServerNetwork } from "../addresses.js";
import type { Server } from "../server.js";

/** Ports that a machine needs open to one peer, or to everyone. */
export interface Opening {
  readonly protocol: "tcp" | "udp";
  readonly ports: readonly number[];
  readonly from?: string | undefined;
}

/** The ports of ingress. */
export const WEB: Opening = { protocol: "tcp", ports: [80, 443] };

/** The port to which machines behind NAT connect. Their addresses change, so it is open to everyone. */
export const UNDERLAY: Opening = { protocol: "udp", ports: [51874] };

/** The ports of the store, the API and the two tunnels. Any machine may become a manager. */
export function clusterOpenings(from: string): Opening[] {
  return [
    { protocol: "tcp", ports: [2379, 2380, 49153], from },
    { protocol: "udp", ports: [8473, 51873], from },
  ];
}

/**
 * Tells whether a rule with the set-up's mark is to be deleted. With `unneeded`, only the rules for
 * these ports are. An administrator may have given the same mark to a rule for other ports.
 */
export function isToUndo(
  { protocol, ports, from }: Opening,
  unneeded: readonly Opening[] = from === undefined ? [WEB, UNDERLAY] : clusterOpenings(from),
): boolean {
  return unneeded.some(
    (each) =>
      each.from === from &&
      each.protocol === protocol &&
      ports.every((port) => each.ports.includes(port)),
  );
}

/** A firewall that filters a server's incoming connections, with the rules that it had when it was read. */
export interface Firewall {
  readonly name: string;
  /** Returns the commands that open those ports which are closed on the machine with the address `ip`. */
  commandsToOpen(opening: Opening, ip: string | undefined): string[];
  /** Returns a warning if the firewall limits the rate of logins. */
  loginWarning?(sshPort: string): string | undefined;
}

/** A server whose inspection is in progress. */
export interface Inspection {
  readonly server: Pick<Server, "run">;
  readonly network: ServerNetwork;
  /** Returns the words of a fact that scripts/inspect.sh has printed. */
  readonly words: (fact: string) => string[];
}

/** A program that manages a firewall. */
export interface FirewallProgram {
  /** Reads the firewall, and changes nothing. Returns undefined if it is missing or off. */
  read(inspection: Inspection): Promise<Firewall | undefined>;
  /** A script that lists the rules. It prints nothing on a server without the program. */
  readonly listScript: string;
  /**
   * Returns the commands that delete the set-up's rules, or only those for `unneeded`. `listing` has the
   * output of `listScript`, among that of the other programs.
   */
  undoCommands(listing: string, unneeded?: readonly Opening[]): string[];
}
