import { ClientError } from "@flotilla/client";
import { DeployError } from "@flotilla/deploy/internal/light";
import { type Command, CommanderError } from "commander";
import { programWith } from "./command-line/base-program.js";
import { watchOutput } from "./command-line/closed-pipe.js";
import { type HelpTopic, helpTopic } from "./command-line/help.js";
import { separatePassedOn } from "./command-line/passed-on.js";
import { withFullVerb } from "./command-line/verb.js";
import { CliError, Exit, errorText, fromDeployError, INTERRUPTED } from "./errors.js";
import { type Environment, normalizeOptions, wantsDebug } from "./options/global-options.js";
import { forStream } from "./output/printable.js";

/** The listings that scripts poll. */
const LISTS = ["list-machines", "list-unit-files", "list-units"];

/** Runs one command. Resolves to the exit code: 0 done, 1 failed, 2 the command line is wrong. */
export async function main(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Promise<number> {
  const watchFor = watchOutput();
  const topic = helpTopic(argv);
  const program = await programFor(argv, environment, topic);
  program.hook("preAction", (_, command) => watchFor(command.name()));
  try {
    if (argv.length === 0 || topic !== undefined) program.outputHelp();
    else {
      const words = separatePassedOn(program, withFullVerb(program, argv));
      await program.parseAsync(normalizeOptions(words), { from: "user" });
    }
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (error instanceof Exit) return error.exitCode;
    if (error instanceof CliError && error.code === INTERRUPTED) {
      report(error, false);
      // Do not wait for requests that are still in flight.
      process.exit(error.exitCode);
    }
    const shown = DeployError.is(error) ? fromDeployError(error) : error;
    return report(shown, wantsDebug(program.getOptionValue("debug")));
  }
}

/** An everyday command gets only its own group, because loading the others takes longer than it does. */
async function programFor(
  argv: readonly string[],
  environment: Environment,
  topic: HelpTopic | undefined,
): Promise<Command> {
  const [verb = "", secondWord] = withoutClusterChoice(argv);
  if (verb === "compose") {
    const { addCompose } = await import("./commands/compose/index.js");
    return programWith([addCompose], environment);
  }
  if (verb === "docker") {
    const { addCompose } = await import("./commands/compose/index.js");
    if (secondWord === "compose") {
      const { addDockerGroup } = await import("./commands/docker/group.js");
      return programWith([addCompose, addDockerGroup], environment);
    }
    const { addDocker } = await import("./commands/docker/index.js");
    return programWith([addCompose, addDocker], environment);
  }
  if (verb === "run" || verb === "image") {
    const { addImages } = await import("./commands/images/index.js");
    const { addTrust } = await import("./commands/trust/index.js");
    return programWith([addImages, addTrust], environment);
  }
  if (LISTS.includes(verb)) {
    const { addLists } = await import("./commands/lists.js");
    return programWith([addLists], environment);
  }
  return (await import("./program.js")).createProgram(environment, topic);
}

/** Drops a leading `--endpoint` or `--context`, and its value. */
function withoutClusterChoice(argv: readonly string[]): readonly string[] {
  return argv[0] === "--endpoint" || argv[0] === "--context" ? argv.slice(2) : argv;
}

function report(error: unknown, debug: boolean): number {
  const stack = debug && error instanceof Error ? `${error.stack}\n` : "";
  process.stderr.write(forStream(process.stderr, `${errorText(error)}\n${stack}`));
  if (ClientError.is(error) && ["bad-endpoint", "bad-context"].includes(error.code)) return 2;
  return error instanceof CliError ? error.exitCode : 1;
}
