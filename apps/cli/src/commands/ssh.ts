import { spawn } from "node:child_process";
import type { MachineInfo } from "@flotilla/client";
import { sshArguments, sshHost, throughGate } from "@flotilla/client/internal/context";
import type { SshOptions } from "@flotilla/client/ssh";
import { Command } from "commander";
import { findMachine, machineOfUnit } from "../cluster/find-machine.js";
import type { Context, ContextOf } from "../command-context.js";
import { CliError, Exit } from "../errors.js";
import { type Environment, type GlobalOptions, sshOptions } from "../options/global-options.js";
import { type Login, readLogins } from "../saved-contexts/ssh-logins.js";

interface SshCommandOptions {
  readonly machine?: string;
  readonly unit?: string;
  readonly forwardAgent: boolean;
  readonly sshPort?: string;
}

/**
 * Creates `flotilla ssh`, which opens a shell or runs a command on a machine, or on a unit's
 * machine.
 */
export function sshCommand(context: ContextOf, environment: Environment): Command {
  return new Command("ssh")
    .description("open a shell or run a command on a machine, or on a unit's machine")
    .argument("[words...]", "machine ID, machine name or unit, followed by the command")
    .option("-m, --machine <id>", "connect to this machine")
    .option("-u, --unit <name>", "connect to the machine that runs this unit")
    .option("-A, --forward-agent", "forward the local SSH agent to the machine", false)
    .option(
      "--ssh-port <port>",
      "SSH port of the machine (default: as in its set-up, or from the SSH configuration)",
    )
    .action(async (words: string[], options: SshCommandOptions, command: Command) => {
      const given = sshOptions(command.optsWithGlobals<GlobalOptions>());
      await ssh(context(command), words, options, given, readLogins(environment));
    });
}

async function ssh(
  context: Context,
  words: string[],
  options: SshCommandOptions,
  given: SshOptions,
  logins: Readonly<Record<string, Login>>,
): Promise<void> {
  const { machine, unit, forwardAgent, sshPort } = options;
  if (machine !== undefined && unit !== undefined) {
    throw new CliError("--machine and --unit cannot be used together", { exitCode: 2 });
  }
  const named = machine !== undefined || unit !== undefined;
  const target = await findTarget(context, options, named ? undefined : words[0]);
  const remote = named ? words : words.slice(1);
  const login = logins[target.id];
  // The context's tunnel and user are those of its first machine.
  const settings = login === undefined ? context.ssh : { ...login, ...given };
  const saved = login?.address ?? target.outsideAddress ?? target.ip;
  const { host } = sshHost(saved);
  const address = sshPort === undefined ? saved : `[${host}]:${sshPort}`;
  const child = spawn(
    "ssh",
    [
      ...sshArguments(settings, address, "session"),
      ...throughGate(settings),
      ...(forwardAgent ? ["-A"] : []),
      "--",
      host,
      ...remote,
    ],
    { stdio: "inherit" },
  );
  const code = await new Promise<number>((resolve, reject) => {
    child.once("error", (error) => {
      reject(new CliError(`cannot run ssh: ${error.message}`, { hint: "install openssh-client" }));
    });
    child.once("exit", (status, signal) => resolve(signal === null ? (status ?? 1) : 1));
  });
  if (code !== 0) throw new Exit(code);
}

/**
 * Finds a machine by ID, name or unit. As in fleetctl, a word that names both a machine and a unit
 * is an error.
 */
async function findTarget(
  { api }: Context,
  { machine, unit }: SshCommandOptions,
  word: string | undefined,
): Promise<MachineInfo> {
  if (unit !== undefined) return machineOfUnit(api, unit);
  const text = machine ?? word;
  if (text === undefined) {
    throw new CliError("ssh: a machine or a unit is required", { exitCode: 2 });
  }
  const byMachine = await findMachine(api, text);
  const isUnit =
    machine === undefined && (await api.findUnit(text.includes(".") ? text : `${text}.service`));
  if (byMachine !== undefined && isUnit) {
    throw new CliError(`"${text}" is both a machine and a unit`, {
      hint: "choose one with --machine or --unit",
    });
  }
  if (byMachine !== undefined) return byMachine;
  if (isUnit) return machineOfUnit(api, text);
  throw new CliError(`"${text}" is neither a machine nor a unit`, {
    hint: "flotilla machine ls and flotilla list-unit-files list them",
  });
}
