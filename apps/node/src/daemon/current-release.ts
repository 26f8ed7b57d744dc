import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, lstatSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { environmentName } from "../config/load-config.js";
import { OPTIONS } from "../config/options.js";
import { findInstallation, INSTALLED_SCRIPT, ownScript } from "../installation.js";
import type { Environment } from "./arguments.js";
import { FORWARDED_SIGNALS } from "./setup/run-launcher.js";

const COMMANDS = ["init", "join", "check", "uninstall"];

/**
 * If npm has installed this flotillad and the machine has been updated since, runs a command such as `init`
 * from the current slot, and returns its exit code. An archive's shell scripts do this themselves.
 */
export async function runCurrentRelease(
  argv: readonly string[],
  environment: Environment,
): Promise<number | undefined> {
  if (!COMMANDS.includes(argv[0] ?? "") || findInstallation().type !== "npm") return undefined;
  // The other options may be unknown to this release.
  const options = { "data-dir": { type: "string" } } as const;
  const given = parseArgs({ args: [...argv], options, strict: false }).values["data-dir"];
  const usual = environment[environmentName("data-dir")] ?? OPTIONS["data-dir"].default;
  const tree = join(typeof given === "string" ? given : usual, "update/current/tree");
  const program = join(tree, "bin/flotillad");
  // A slot that is a link stands for this installation.
  if (!existsSync(program) || lstatSync(tree).isSymbolicLink()) return undefined;
  const env = { ...environment, [INSTALLED_SCRIPT]: ownScript() };
  const child = spawn(program, argv, { stdio: "inherit", env });
  for (const signal of FORWARDED_SIGNALS) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}
