import type { Command } from "commander";
import type { ContextOf } from "./command-context.js";
import { programWith } from "./command-line/base-program.js";
import type { HelpTopic } from "./command-line/help.js";
import { addAlerts } from "./commands/alert.js";
import { addAudit } from "./commands/audit.js";
import { addAutoscale } from "./commands/autoscale/index.js";
import { addBackups } from "./commands/backups/index.js";
import { addCloudConfig } from "./commands/cloud-config/index.js";
import { addCompletion } from "./commands/completion.js";
import { addCompose } from "./commands/compose/index.js";
import { addContexts } from "./commands/context/index.js";
import { addDashboard } from "./commands/dashboard/index.js";
import { addRollouts } from "./commands/deploy.js";
import { discoveryCommand } from "./commands/discovery.js";
import { addDocker } from "./commands/docker/index.js";
import { addDoctor } from "./commands/doctor/index.js";
import { addEvents } from "./commands/events.js";
import { execCommand } from "./commands/exec.js";
import { fdForward } from "./commands/fd-forward.js";
import { addGit } from "./commands/git/index.js";
import { addImages } from "./commands/images/index.js";
import { addIngress } from "./commands/ingress/index.js";
import { addInspection } from "./commands/inspect.js";
import { addKv } from "./commands/kv.js";
import { addLists } from "./commands/lists.js";
import { addMember } from "./commands/member.js";
import { addAvailability, addRebalance } from "./commands/membership/availability.js";
import { addMembership } from "./commands/membership/index.js";
import { addMigrate } from "./commands/migrate/index.js";
import { addNetwork } from "./commands/network.js";
import { addPlan } from "./commands/plan.js";
import { addPools } from "./commands/pool/index.js";
import { addProjects } from "./commands/project/index.js";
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
import { createOutput } from "./create-context.js";
import type { Environment } from "./options/global-options.js";
import { withFormat } from "./output/format-option.js";
import { version } from "./version.js";

/** Creates the command tree. `topic` selects the commands in its help. */
export function createProgram(environment: Environment, topic?: HelpTopic): Command {
  return programWith([addCommands], environment, topic);
}

function addCommands(program: Command, context: ContextOf, environment: Environment): void {
  addUnitVerbs(program, context);
  addScale(program, context);
  addAutoscale(program, context);
  addRollouts(program, context);
  addPlan(program, context);
  addInspection(program, context);
  addLists(program, context);
  addServiceConfig(program, context);
  addEvents(program, context);
  addTop(program, context);
  addDashboard(program, context, environment);
  addCompose(program, context, environment);
  addDocker(program, context, environment);
  addMigrate(program, context, environment);
  addGit(program, context);
  addProjects(program, context);
  addImages(program, context, environment);
  addTrust(program, context, environment);
  addVolumes(program, context);
  addBackups(program, context, environment);
  addSecrets(program, context, environment);
  addNetwork(program, context);
  addIngress(program, context);
  addMembership(program, context, environment);
  addPools(program, context, environment);
  addCloudConfig(program, context, environment);
  addDoctor(program, context);
  addAlerts(program, context);
  addAudit(program, context);
  addUpdate(program, context, environment);
  addAvailability(program, context);
  addRebalance(program, context);
  addMember(program, context);
  addApart(program, sshCommand(context, environment));
  addApart(program, execCommand(context));
  addApart(program, unitsCommand(environment));
  addApart(program, discoveryCommand());
  addApart(program, superviseCommand());
  addRaft(program, context);
  program.helpCommand("help [command]", "show the help of a command");
  addKv(program, context);
  addTokens(program, context);
  addContexts(program, createOutput, environment, context);
  addCompletion(program, context, environment);
  program
    .command("fd-forward <socket>")
    .description("connect standard input and output to a unix socket")
    .action((path: string) => fdForward(path));
  withFormat(program.command("version"))
    .description("print the version")
    .action((_: unknown, command: Command) =>
      createOutput(command).show({ version }, () => `flotilla version ${version}\n`),
    );
}

/**
 * Adds a separately created command, such as one that needs no cluster. Commander does not copy the
 * program's settings to those.
 */
function addApart(program: Command, apart: Command): void {
  for (const command of [apart, ...apart.commands]) command.copyInheritedSettings(program);
  program.addCommand(apart);
}
