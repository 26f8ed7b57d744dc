import type { Command } from "commander";
import { Exit } from "../../errors.js";

/** Docker's exit code for a wrong option. Other usage errors have the code 1. */
const WRONG_OPTION = 125;

/** Adds `flotilla docker` with only its verb `compose`, and returns it. */
export function addDockerGroup(program: Command): Command {
  const docker = program
    .command("docker")
    .description("run the plain commands of Docker's guides and scripts")
    .helpOption("--help")
    .exitOverride(({ exitCode, code }) => {
      throw new Exit(exitCode && (/option/i.test(code) ? WRONG_OPTION : 1));
    });
  // `dockerArguments` passes it on to `flotilla compose`.
  docker
    .command("compose [arguments...]")
    .description("flotilla compose, with Docker's names and IDs");
  return docker;
}
