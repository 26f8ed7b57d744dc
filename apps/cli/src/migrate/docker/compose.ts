import { spawn } from "node:child_process";
import { once } from "node:events";
import { homedir } from "node:os";
import { migrateDirectory } from "@flotilla/deploy/internal/light";
import { messageOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import type { ProjectOptions } from "../journal/records.js";
import type { DockerClient } from "./client.js";
import type { ComposeCommand } from "./compose-command.js";
import { readableOptions } from "./snap-files.js";
import { silenceError } from "./time-limits.js";

const SHOWN_LINES = 5;
const KEPT_CHARACTERS = 16_384;

/** Runs `docker compose` for a project. Only its own containers satisfy a later `docker compose up`. */
export async function dockerCompose(
  { docker, compose }: { readonly docker: DockerClient; readonly compose: ComposeCommand },
  project: ProjectOptions,
  environment: Environment,
  args: readonly string[],
): Promise<void> {
  const readable = await readableOptions(project, migrateDirectory(environment));
  const { name, directory, files, envFiles, profiles } = readable;
  const options = [
    `--project-name=${name}`,
    `--project-directory=${directory}`,
    ...files.map((file) => `--file=${file}`),
    ...envFiles.map((file) => `--env-file=${file}`),
    ...profiles.map((profile) => `--profile=${profile}`),
  ];
  const [program = "", ...words] = compose.name.split(" ");
  const child = spawn(program, [...words, ...options, ...args], {
    cwd: directory,
    env: {
      // HOME may be that of the project's owner, whose plug-ins must not run as root.
      DOCKER_CONFIG: `${homedir()}/.docker`,
      ...environment,
      DOCKER_HOST: `unix://${docker.socket}`,
      DOCKER_CONTEXT: undefined,
      COMPOSE_REMOVE_ORPHANS: "false",
      FLOTILLA_GUARD: "off",
    },
    stdio: ["ignore", "ignore", "pipe"],
    // The terminal's hangup must not reach it.
    detached: true,
  });

  // Compose reports each step, and is silent while it waits for a health check or a job.
  let isHung = false;
  const silence = setTimeout(() => {
    isHung = true;
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
  }, docker.limits.bulkMs);
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
    errors = (errors + chunk).slice(-KEPT_CHARACTERS);
    silence.refresh();
  });
  child.on("close", () => clearTimeout(silence)).on("error", () => clearTimeout(silence));

  const failure = `${compose.name} ${args[0]} failed for project ${name}`;
  const [status] = await once(child, "close").catch((cause: unknown) => {
    const hint = "install Docker's command and its Compose plug-in";
    throw new CliError(`${failure}: ${messageOf(cause)}`, { hint, cause });
  });
  if (isHung)
    throw silenceError(`${compose.name} ${args[0]} for project ${name}`, docker.limits.bulkMs);
  if (status !== 0)
    throw new CliError(failure, { details: errors.trim().split("\n").slice(-SHOWN_LINES) });
}
