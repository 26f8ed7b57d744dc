// After the way back, Docker has a project's present data. A record keeps commands from starting the old copy.
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Project } from "@flotilla/compose";
import { migrateDirectory } from "@flotilla/deploy/internal/light";
import { replaceFile } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import type { Invocation } from "../../projects/invocation.js";
import { ownMachine } from "../../projects/own-machine.js";
import { allSettled } from "../all-settled.js";
import type { LeavingProject } from "../journal/records.js";
import type { Session } from "../session.js";

/** The record of a project that has gone back. Later releases read it. */
interface Returned {
  readonly dockerSocket: string;
  /** The IDs of the copies of its volumes that Flotilla has kept. */
  readonly volumes: readonly string[];
}

/** A connection to the socket would make systemd start a stopped Docker, and its containers. */
const DOCKER_PID_FILE = "/var/run/docker.pid";

/** Records that Docker has the present data of these projects. */
export async function recordReturn(
  { api, docker, environment, journal }: Session,
  projects: readonly LeavingProject[],
): Promise<void> {
  // A volume with a path is that directory itself, and so is never outdated.
  const copies = (await api.volumes.list()).filter(({ path }) => path === undefined);
  await allSettled(projects, async ({ name, volumes }) => {
    const earlier = journal.state.projects.find((project) => project.name === name)?.volumes;
    const names = Object.values({ ...earlier, ...volumes }).map((volume) => volume.name);
    const own = copies.filter((copy) => names.includes(copy.name));
    const record: Returned = { dockerSocket: docker.socket, volumes: own.map(({ id }) => id) };
    await replaceFile(pathOf(environment, name), `${JSON.stringify(record)}\n`, {
      exactMode: 0o644,
    });
  });
}

/** Undoes {@link recordReturn}, because Flotilla gets the present data again. */
export function forgetReturn(environment: Environment, project: string): Promise<void> {
  return rm(pathOf(environment, project), { force: true });
}

/**
 * Throws if a project has gone back to Docker, and would start on old volumes or run twice. Without
 * `volumes`, as for a stored revision, each of its old volumes counts.
 */
export async function refuseReturned(
  { context, environment }: Invocation,
  { name, volumes }: Pick<Project, "name"> & Partial<Pick<Project, "volumes">>,
): Promise<void> {
  const path = pathOf(environment, name);
  if (!existsSync(path) || (await ownMachine(context)) === undefined) return;
  const record = JSON.parse(await readFile(path, "utf8")) as Returned;
  const failure = `cannot start project ${name}: it has gone back to Docker`;
  const moveAgain = `flotilla migrate from-docker ${name} moves it again, with its present data`;

  const names = volumes && Object.values(volumes).map((volume) => volume.name);
  const outdated = (await context.api.volumes.list())
    .filter(({ id, state }) => record.volumes.includes(id) && state !== "deleting")
    .map((volume) => volume.name)
    .filter((volume) => names === undefined || names.includes(volume));
  if (outdated.length > 0) {
    throw new CliError(`${failure}, and Flotilla's volumes are outdated`, {
      code: "project-conflict",
      hint: `${moveAgain}; to start without data, add --accept data-in-docker after you run flotilla volume rm ${outdated.join(" ")}`,
    });
  }

  if (await runsInDocker(record.dockerSocket, name)) {
    throw new CliError(`${failure}, which runs it`, {
      code: "project-conflict",
      hint: `${moveAgain}; or run docker compose -p ${name} down first`,
    });
  }
}

/** It is false if Docker does not answer this user. */
async function runsInDocker(socket: string, project: string): Promise<boolean> {
  if (!existsSync(DOCKER_PID_FILE)) return false;
  const { DockerClient } = await import("../docker/client.js");
  const filters = { label: [`com.docker.compose.project=${project}`], status: ["running"] };
  const running = await new DockerClient(socket).containers(filters).catch(() => []);
  return running.length > 0;
}

function pathOf(environment: Environment, project: string): string {
  return join(migrateDirectory(environment), `returned-${project}.json`);
}
