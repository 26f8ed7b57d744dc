import type { Command } from "commander";

/** Adds the options that say where the servers' Flotilla and Node come from. */
export function withSource(command: Command): Command {
  return command
    .option(
      "--archive <file>",
      "flotilla-VERSION-linux-ARCH.tar.gz to install, one for each CPU (default: this installation)",
      (value: string, all: readonly string[] = []) => [...all, value],
    )
    .option("--node-mirror <url>", "source of Node for the servers", "https://nodejs.org/dist");
}
