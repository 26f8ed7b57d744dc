// Debian 12 and other older systems have Compose only as the program docker-compose.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Environment } from "../../options/global-options.js";

const VERSION_TIMEOUT_MS = 60_000;

/** The Compose that a server has. */
export interface ComposeCommand {
  /** The words that run it. */
  readonly name: "docker compose" | "docker-compose";
  /** It needs a project's files for each command, and its `up` has no `--pull`. */
  readonly isVersion1: boolean;
}

/** Docker's plug-in. */
export const PLUGIN: ComposeCommand = { name: "docker compose", isVersion1: false };

/** Returns the Compose of this server. The plug-in is preferred, and is assumed if there is none. */
export async function findCompose(environment: Environment): Promise<ComposeCommand> {
  for (const name of ["docker compose", "docker-compose"] as const) {
    const version = await versionOf(name, environment);
    if (version !== undefined) return { name, isVersion1: version.startsWith("1.") };
  }
  return PLUGIN;
}

/** Returns a hint with this server's command in place of `docker compose`. */
export function hintFor({ name }: ComposeCommand, hint: string): string {
  return hint.replace(/(?<!flotilla )\bdocker compose\b/g, name);
}

async function versionOf(name: string, env: Environment): Promise<string | undefined> {
  const [program = "", ...args] = [...name.split(" "), "version", "--short"];
  const options = { env, timeout: VERSION_TIMEOUT_MS };
  const result = await promisify(execFile)(program, args, options).catch(() => undefined);
  return result?.stdout;
}
