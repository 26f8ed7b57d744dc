// Deletes the firewall rules that the set-up has added for machines which are now removed.

import type { MemberInfo } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { SshOptions } from "@flotilla/client/ssh";
import type { Context } from "../../../command-context.js";
import { CliError } from "../../../errors.js";
import { type Login, mayHaveRules } from "../../../saved-contexts/ssh-logins.js";
import type { Removal } from "../removed-contexts.js";
import { DATA_DIRECTORY } from "./existing-machine.js";
import { clusterOpenings, UNDERLAY } from "./firewalls/firewall.js";
import { LIST_RULES_SCRIPT, undoCommands } from "./firewalls/index.js";
import { quote, Server } from "./server.js";

/** The most logins in progress at a time. */
const LOGINS_MAX = 8;

/** A removal, and this computer's ways to reach its machines. */
export interface ReachableRemoval extends Removal {
  readonly logins: Readonly<Record<string, Login>>;
  readonly ssh: SshOptions;
}

/** Closes the ports on each server that this computer has set up. A failure is only a warning. */
export async function closePorts(
  { output, note, warn }: Pick<Context, "output" | "note" | "warn">,
  { removed, remaining, logins, ssh }: ReachableRemoval,
): Promise<void> {
  // A new machine may have taken a removed one's address, and needs the same rules.
  const addressesOf = ({ id, ip }: MemberInfo): string[] => [ip, ...(logins[id]?.formerIps ?? [])];
  const inUse = new Set(remaining.flatMap(addressesOf));
  const gone = removed.filter(({ ip }) => !remaining.some((other) => other.ip === ip));
  const peers = removed.flatMap(addressesOf).filter((ip) => !inUse.has(ip));
  if (gone.length + peers.length === 0) return;
  const isBehindNat = ({ distant }: MemberInfo): boolean => distant?.exposed === false;
  const wasLastBehindNat = removed.some(isBehindNat) && !remaining.some(isBehindNat);
  const unneededOn = ({ distant }: MemberInfo) => [
    ...peers.flatMap(clusterOpenings),
    ...(wasLastBehindNat && !distant?.exposed ? [UNDERLAY] : []),
  ];
  const again = `flotilla machine remove ${removed.map(({ id }) => id).join(" ")}`;
  let hasDeleted = false;

  async function close(machine: MemberInfo): Promise<void> {
    const login = logins[machine.id];
    if (!mayHaveRules(login)) return;
    const server = Server.ofLogin(login, ssh, note);
    const isGone = gone.includes(machine);
    try {
      const listing = await listRules(server, login, machine.id);
      const commands = undoCommands(listing, isGone ? undefined : unneededOn(machine));
      if (commands.length === 0) return;
      await server.run("delete firewall rules", commands.join("\n"));
      hasDeleted = true;
      await output.say(commands.map((command) => `${server.label}: ran ${command}\n`).join(""));
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const hint = isGone
        ? "if it starts again, it may not learn of its removal; run flotillad uninstall there"
        : `when it can be reached, run ${again}`;
      warn(
        harmless(
          `warning: ${error.message}, so any firewall rules of the set-up stay there\n  hint: ${hint}`,
        ),
      );
    }
  }

  // The removed machines go first, which gives them time to learn of their removal from the others.
  for (const group of [gone, remaining]) {
    // Prompts for passwords must not overlap.
    const step = process.stdin.isTTY ? 1 : LOGINS_MAX;
    for (let i = 0; i < group.length; i += step) {
      await Promise.all(group.slice(i, i + step).map(close));
    }
  }
  const unknown = remaining.filter(({ id }) => logins[id] === undefined).map(({ name }) => name);
  if (hasDeleted && unknown.length > 0 && removed.some(({ distant }) => !distant)) {
    note(
      `This computer has not set up ${unknown.join(", ")}. Delete any firewall rules for ${peers.join(", ")} there yourself.`,
    );
  }
}

/** Returns nothing if the server has become another machine since, which needs its rules. */
function listRules(server: Server, login: Login, machineId: string): Promise<string> {
  const file = quote(`${login.dataDirectory ?? DATA_DIRECTORY}/machine-id`);
  const script = `[ ! -e ${file} ] || [ "$(cat ${file})" = ${quote(machineId)} ] || exit 0
${LIST_RULES_SCRIPT}`;
  return server.run("list the firewall rules", script);
}
