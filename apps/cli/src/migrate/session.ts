import { stat } from "node:fs/promises";
import { migrateDirectory } from "@flotilla/deploy/internal/light";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { printable } from "../output/printable.js";
import type { Invocation } from "../projects/invocation.js";
import { ownMachine } from "../projects/own-machine.js";
import { DockerClient, dockerSocketOf } from "./docker/client.js";
import { type ComposeCommand, findCompose } from "./docker/compose-command.js";
import { type DaemonSettings, readDaemonSettings } from "./docker/daemon-settings.js";
import type { DockerInfo } from "./docker/types.js";
import { Journal } from "./journal/journal.js";
import type { Move } from "./journal/records.js";
import type { Sides } from "./sides.js";

/** One run of `flotilla migrate`. */
export interface Session extends Sides {
  readonly context: Context;
  readonly environment: Environment;
  readonly info: DockerInfo;
  /** The settings of Docker's daemon, unless its file is damaged. */
  readonly daemonSettings: DaemonSettings | undefined;
  readonly compose: ComposeCommand;
  readonly journal: Journal;
  /** The sites that the user wants compared, besides those that the move finds. */
  readonly urls: readonly URL[];
  /** Prints a line. It never fails, because a switch must outlast its terminal. */
  readonly say: (line: string) => void;
}

/** Connects to both sides and reads the journal. Throws if this Docker's projects cannot move. */
export async function openSession(
  { context, environment }: Invocation,
  urls: readonly URL[] = [],
): Promise<Session> {
  const docker = new DockerClient(dockerSocketOf(environment));
  const info = await docker.info();
  await checkEngine(docker, info);

  const machine = await ownMachine(context);
  if (machine === undefined) {
    throw new CliError("cannot move projects: this computer is no machine of the cluster", {
      hint: "run the command on Docker's server, after flotillad init or flotillad join",
    });
  }

  const journal = await Journal.read(migrateDirectory(environment));
  for (const { name, adopted } of journal.state.projects) {
    if (adopted) docker.adopted.set(adopted.id, name);
  }
  const daemonSettings = await readDaemonSettings(docker.socket, info);
  const compose = await findCompose(environment);
  const say = (line: string): void => {
    context.output.say(`${printable(line)}\n`).catch(() => undefined);
  };
  const progress = (line: string): void => say(`  ${line}`);
  const { api } = context;
  return {
    api,
    context,
    environment,
    docker,
    info,
    daemonSettings,
    compose,
    machine,
    journal,
    urls,
    say,
    progress,
  };
}

/** Records that a step begins, and then announces it. */
export async function beginStep<M extends Move>(
  { journal, say }: Session,
  move: M,
  step: M["step"],
  title: string,
): Promise<void> {
  move.step = step;
  journal.state.move = move;
  await journal.save();
  say(`[${step}] ${title}`);
}

/** From now on, a lost SSH connection does not end the command, which would leave the sites down. */
export function outlastTerminal(): void {
  const ignore = (): void => undefined;
  // The deployment of each project listens for signals too.
  process.setMaxListeners(0).on("SIGHUP", ignore);
  process.stdout.removeAllListeners("error").on("error", ignore);
  process.stderr.on("error", ignore);
}

async function checkEngine({ socket }: DockerClient, info: DockerInfo): Promise<void> {
  const refusal = (reason: string, hint: string): CliError =>
    new CliError(`cannot move the projects of the Docker at ${socket}: ${reason}`, { hint });
  const has = (name: string): boolean => info.SecurityOptions?.includes(`name=${name}`) === true;
  const byHand = "pack each volume with tar inside a container, and use flotilla volume restore";
  const owners = "so its files have other owners than its containers see";
  if (has("rootless")) throw refusal(`it is rootless, ${owners}`, byHand);
  if (has("userns")) throw refusal(`it remaps users (userns-remap), ${owners}`, byHand);

  const containers = await stat(`${info.DockerRootDir}/containers`).catch(() => undefined);
  if (containers?.isDirectory()) return;
  const hint = "set DOCKER_HOST to the socket of a Docker Engine that runs directly on this server";
  throw refusal(`${info.DockerRootDir} is no data directory of Docker on this computer`, hint);
}
