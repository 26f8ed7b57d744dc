import { ClientError } from "@flotilla/client";
import { type Command, Option } from "commander";
import type { ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { withBuildOptions } from "../../images/build-options.js";
import { refuseDockerOptions } from "../../options/docker-options.js";
import type { Environment } from "../../options/global-options.js";
import { collect } from "../../options/repeatable-options.js";
import { type VerbAction, verbAction } from "../../projects/verb-action.js";
import { addDockerGroup } from "./group.js";
import { LACKING, VERBS } from "./verbs.js";

/** Adds `flotilla docker`. The code of its verbs is loaded when they run. */
export function addDocker(program: Command, context: ContextOf, environment: Environment): void {
  const docker = addDockerGroup(program);
  function add(usage: string, hidden = false): Command {
    const [, group, rest = ""] = /^(?:(\w+) (?=\w))?(.*)/.exec(usage) ?? [];
    if (group === undefined) return docker.command(rest, { hidden });
    const parent = docker.commands.find((one) => one.name() === group);
    return (parent ?? docker.command(group).description(`${group} commands`)).command(rest, {
      hidden,
    });
  }
  const action: VerbAction =
    (load) =>
    (...given) =>
      verbAction(
        context,
        environment,
      )(load)(...given).catch((error: unknown) => {
        if (ClientError.is(error) && error.code === "bad-context") {
          throw new CliError(error.message, { hint: error.hint, cause: error });
        }
        throw error instanceof CliError && error.exitCode === 2
          ? Object.assign(error, { exitCode: 1 })
          : error;
      });
  for (const [usage, [description, load, options = {}, refused = {}]] of Object.entries(VERBS)) {
    const command = add(usage).description(description).action(action(load));
    if (command.name() === "build") withBuildOptions(command);
    for (const [flags, help] of Object.entries(options)) {
      const option = new Option(flags, help).hideHelp(help === "");
      const choices = /<(local|[\w-]+\|[\w|]+)>/.exec(flags)?.[1]?.split("|");
      if (choices !== undefined) option.choices(choices);
      command.addOption(help.endsWith("repeatable") ? option.argParser(collect) : option);
    }
    refuseDockerOptions(command, refused);
  }
  for (const [words, hint] of Object.entries(LACKING)) {
    add(`${words} [arguments...]`, true)
      .allowUnknownOption()
      .action(() => Promise.reject(new CliError(`docker ${words} is not supported`, { hint })));
  }
}
