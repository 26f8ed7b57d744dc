import { createRequire } from "node:module";
import { Command, Help } from "commander";
import { addAlerts } from "./commands/alert.js";
import { addAudit } from "./commands/audit.js";
import { addAutoscale } from "./commands/autoscale/index.js";
import { addBackups } from "./commands/backups/index.js";
import { addCloudConfig } from "./commands/cloud-config/index.js";
import { addCompletion } from "./commands/completion.js";
import { addCompose } from "./commands/compose/index.js";
import { addContexts } from "./commands/context.js";
import { addDashboard } from "./commands/dashboard/index.js";
import { addRollouts } from "./commands/deploy.js";
import { discoveryCommand } from "./commands/discovery.js";
import { addDoctor } from "./commands/doctor.js";
import { addEvents } from "./commands/events.js";
import { execCommand } from "./commands/exec/index.js";
import { fdForward } from "./commands/fd-forward.js";
import { addImages } from "./commands/images/index.js";
import { addIngress } from "./commands/ingress/index.js";
import { addInspection } from "./commands/inspect.js";
import { addKv } from "./commands/kv.js";
import { addLists } from "./commands/lists.js";
import { addMachines } from "./commands/machines.js";
import { addMember } from "./commands/member.js";
import { addMembership } from "./commands/membership/index.js";
import { addNetwork } from "./commands/network.js";
import { addPlan } from "./commands/plan.js";
import { addPools } from "./commands/pool/index.js";
import { addRaft } from "./commands/raft/index.js";
import { addSecrets } from "./commands/secrets/index.js";
import { addServiceConfig } from "./commands/service-config.js";
import { sshCommand } from "./commands/ssh.js";
import { superviseCommand } from "./commands/supervise/index.js";
import { addTokens } from "./commands/token.js";
import { addTop } from "./commands/top.js";
import { addTrust } from "./commands/trust/index.js";
import { addScale, addUnitVerbs } from "./commands/unit-verbs.js";
import { unitsCommand } from "./commands/units/index.js";
import { addUpdate } from "./commands/update/index.js";
import { addVolumes } from "./commands/volumes/index.js";
import type { ContextOf } from "./context.js";
import { createContext, createOutput } from "./create-context.js";
import { addGlobalOptions, type Environment, tellIgnored } from "./global-options.js";
import { tells } from "./output/format-option.js";

const { version } = createRequire(import.meta.url)("@flotilla/cli/package.json") as {
  version: string;
};

/** Creates the command tree. fleetctl's commands come first, with its flags and output. */
export function createProgram(environment: Environment): Command {
  const program = new Command("flotilla")
    .description("manage a Flotilla cluster")
    .version(`flotilla version ${version}`)
    .showHelpAfterError("(flotilla help lists the commands)")
    .addHelpText("after", `\nflotilla version ${version}`)
    .configureHelp({ formatHelp })
    .exitOverride()
    .hook("preAction", (_, command) => tellIgnored(program, command));
  addGlobalOptions(program, environment);
  const context: ContextOf = (command) => createContext(command, program, environment);
  program.commandsGroup("Units:");
  addUnitVerbs(program, context);
  addScale(program, context);
  addAutoscale(program, context);
  addRollouts(program, context);
  addPlan(program, context);
  program.commandsGroup("Inspection:");
  addInspection(program, context);
  addLists(program, context);
  addServiceConfig(program, context);
  addEvents(program, context);
  addTop(program, context);
  addDashboard(program, context, environment);
  program.commandsGroup("Applications:");
  addCompose(program, context, environment);
  program.commandsGroup("Images:");
  addImages(program, context, environment);
  addTrust(program, context, environment);
  program.commandsGroup("Data:");
  addVolumes(program, context);
  addBackups(program, context, environment);
  program.commandsGroup("Secrets:");
  addSecrets(program, context, environment);
  program.commandsGroup("Networking:");
  addNetwork(program, context);
  addIngress(program, context);
  program.commandsGroup("Machines:");
  addMembership(program, context, environment);
  addPools(program, context, environment);
  addCloudConfig(program, context, environment);
  addDoctor(program, context);
  addAlerts(program, context);
  addAudit(program, context);
  addUpdate(program, context);
  addMachines(program, context);
  addMember(program, context);
  addApart(program, sshCommand(context).helpGroup("Machines:"));
  addApart(program, execCommand(context).helpGroup("Inspection:"));
  program.commandsGroup("Without a cluster:");
  addApart(program, unitsCommand(environment).helpGroup("Without a cluster:"));
  addApart(program, discoveryCommand().helpGroup("Without a cluster:"));
  addApart(program, superviseCommand().helpGroup("Without a cluster:"));
  addRaft(program, context);
  program.commandsGroup("More:").helpCommand(true);
  addKv(program, context);
  addTokens(program, context);
  addContexts(program, createOutput, environment, context);
  addCompletion(program, context, environment);
  program
    .command("fd-forward <socket>")
    .description("connect standard input and output to a unix socket")
    .action((path: string) => fdForward(path));
  tells(program.command("version"))
    .description("print the version")
    .action((_: unknown, command: Command) =>
      createOutput(command).show({ version }, () => `flotilla version ${version}\n`),
    );
  for (const command of program.commands) pointToHelp(command, "flotilla");
  return program;
}

/** Makes the usage errors of a command and its subcommands point to their own --help. */
function pointToHelp(command: Command, parent: string): void {
  const words = `${parent} ${command.name()}`;
  command.showHelpAfterError(`(see ${words} --help)`);
  for (const each of command.commands) pointToHelp(each, words);
}

/**
 * Lists the commands before the global options, because readers of the help usually look for a
 * command.
 */
function formatHelp(command: Command, help: Help): string {
  const parts = Help.prototype.formatHelp.call(help, command, help).trimEnd().split("\n\n");
  if (command.parent !== null) return `${parts.join("\n\n")}\n`;
  const isOptions = (part: string): boolean => part.startsWith("Options:");
  const sorted = [...parts.filter((part) => !isOptions(part)), ...parts.filter(isOptions)];
  return `${sorted.join("\n\n")}\n`;
}

/**
 * Adds a separately created command, such as one that needs no cluster. Commander does not copy the
 * program's settings to those.
 */
function addApart(program: Command, apart: Command): void {
  for (const command of [apart, ...apart.commands]) command.copyInheritedSettings(program);
  program.addCommand(apart);
}
