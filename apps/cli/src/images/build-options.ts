import { type Command, Option } from "commander";
import { collect } from "../options/repeatable-options.js";

/** Creates the option that selects the network of a build. */
export function networkOption(help: string, ...more: string[]): Option {
  return new Option("--network <mode>", help).choices([
    "bridge",
    "host",
    "private",
    "none",
    ...more,
  ]);
}

/** Adds the description and the options of a command that builds an image. */
export function withBuildOptions(command: Command): Command {
  return command
    .description("build an image from a directory, or from a tar on standard input (-)")
    .option("-t, --tag <name>", "name of the image; may be repeated", collect)
    .option("-f, --file <path>", "the Dockerfile, or - for standard input")
    .option("--build-arg <name[=value]>", "value of an ARG; may be repeated", collect)
    .option(
      "--build-context <name=value>",
      "further context: a directory or docker-image://IMAGE; may be repeated",
      collect,
    )
    .option("--label <name=value>", "label of the image; may be repeated", collect)
    .option(
      "--secret <id=ID,src=FILE>",
      "secret for RUN --mount; env=NAME reads a variable",
      collect,
    )
    .option("--target <stage>", "stage to build")
    .option("--platform <os/arch>", "build on a machine of this platform")
    .addOption(
      networkOption("network of RUN instructions (default: see build-settings)", "default"),
    )
    .option("--no-cache", "run every instruction again")
    .option("--pull", "check registries for newer base images")
    .option("-q, --quiet", "show no progress");
}
