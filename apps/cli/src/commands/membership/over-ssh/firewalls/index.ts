// Treats all the firewalls of a server as one.
import {
  type Firewall,
  type FirewallProgram,
  type Inspection,
  type Opening,
  UNDERLAY,
} from "./firewall.js";
import { FIREWALLD } from "./firewalld.js";
import { UFW } from "./ufw.js";

const PROGRAMS: readonly FirewallProgram[] = [UFW, FIREWALLD];

/** A command that opens ports. */
export interface FirewallChange {
  /** The name of the firewall. */
  readonly firewall: string;
  readonly command: string;
  /** The ports are the cluster's, and not those of ingress. */
  readonly isForPeer: boolean;
}

/** Returns the firewalls that are in use on a server. */
export async function readFirewalls(inspection: Inspection): Promise<Firewall[]> {
  const firewalls: Firewall[] = [];
  for (const program of PROGRAMS) {
    const firewall = await program.read(inspection);
    if (firewall !== undefined) firewalls.push(firewall);
  }
  return firewalls;
}

/** Returns the changes that the machine with the address `ip` needs. */
export function changesToOpen(
  firewalls: readonly Firewall[],
  ip: string | undefined,
  wanted: readonly Opening[],
): FirewallChange[] {
  return firewalls.flatMap((firewall) =>
    wanted.flatMap((opening) => {
      const isForPeer = opening.from !== undefined || opening === UNDERLAY;
      const commands = firewall.commandsToOpen(opening, ip);
      return commands.map((command) => ({ firewall: firewall.name, command, isForPeer }));
    }),
  );
}

/** A script that lists the rules of each firewall, for {@link undoCommands}. */
export const LIST_RULES_SCRIPT: string = PROGRAMS.map(({ listScript }) => listScript).join("\n");

/** Returns the commands that delete the set-up's rules, or only those for `unneeded`. */
export function undoCommands(listing: string, unneeded?: readonly Opening[]): string[] {
  return PROGRAMS.flatMap((program) => program.undoCommands(listing, unneeded));
}
