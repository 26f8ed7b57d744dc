// Docker deletes a container of `docker run --rm` when it stops, with its anonymous volumes.
import { setTimeout as sleep } from "node:timers/promises";
import { CliError } from "../../errors.js";
import type { DockerClient } from "../docker/client.js";
import { nameOf } from "../docker/labels.js";
import { stopContainer } from "../docker/lifecycle.js";
import type { DockerContainer } from "../docker/types.js";
import type { Arrival, MovedProject } from "../journal/records.js";
import { isAnonymous } from "../plan/as-run/container-mounts.js";
import type { Session } from "../session.js";
import { INTRUDER_HINT } from "./intruders.js";

const REMOVAL_MS = 120_000;
const POLL_MS = 50;
const NAME_TAKEN = "name-taken";

/** Throws for such a container if Docker could not create its twin. */
export async function requireTwinImage(
  docker: DockerClient,
  container: DockerContainer,
): Promise<void> {
  if (!container.HostConfig.AutoRemove || (await docker.image(container.Image))) return;
  throw new CliError(
    `the --rm of ${nameOf(container)} would delete it, and Docker no longer has its image for a copy`,
    { hint: "save the data of its anonymous volumes, and run it again from a present image" },
  );
}

/** Creates the twins for {@link replaceSelfRemoving}, while a failure still stops nothing. */
export async function createTwins({ docker }: Session, move: Arrival): Promise<void> {
  for (const { adopted } of move.projects) {
    if (adopted?.twinName) await createTwin(docker, adopted.id, adopted.twinName);
  }
}

/** Removes the twins of the containers that the move has not begun to stop. Their volumes stay. */
export async function removeUnusedTwins({ docker }: Session, move: Arrival): Promise<void> {
  for (const { adopted } of move.projects) {
    if (adopted?.twinName === undefined || adopted.isStopping) continue;
    const original = await docker.container(adopted.id);
    const twin = await docker.container(adopted.twinName);
    if (original?.HostConfig.AutoRemove && twin && twin.Id !== original.Id)
      await docker.call("DELETE", `/containers/${twin.Id}`);
  }
}

/** For an undo: completes each replacement that has begun, and leaves the other containers running. */
export async function settleSelfRemoving(session: Session, move: Arrival): Promise<void> {
  await removeUnusedTwins(session, move);
  for (const project of move.projects) {
    const { adopted } = project;
    if (adopted?.twinName === undefined) continue;
    const isIntact = !adopted.isStopping && (await session.docker.container(adopted.id));
    // If another container has taken the name, the twin keeps its own.
    if (!isIntact) await replace(session, project).catch(ifNameTaken);
  }
}

/**
 * Stops each such container of a move, and puts a stopped twin without `--rm` in its place. The twin
 * holds the volumes, and runs on the way back. It can be repeated after an interruption.
 */
export async function replaceSelfRemoving(session: Session, move: Arrival): Promise<void> {
  for (const project of move.projects) await replace(session, project);
}

async function replace(session: Session, project: MovedProject): Promise<void> {
  const { docker, journal } = session;
  const { adopted } = project;
  if (adopted?.twinName === undefined) return;
  const { id, name, twinName } = adopted;
  const present = await docker.container(id);
  if (present?.HostConfig.AutoRemove) {
    // A prune may have removed the twin.
    await createTwin(docker, id, twinName);
    // Docker completes a stop even if this command is killed.
    project.adopted = { ...adopted, isStopping: true };
    await journal.save();
    await stopAndAwaitRemoval(session, present);
  }

  const twin = await docker.container(twinName);
  if (twin === undefined) return;
  const recorded = journal.state.projects.filter((one) => one.name === project.name);
  for (const record of [project, ...recorded]) succeed(record, twin.Id);
  docker.adopted.set(twin.Id, project.name);
  await journal.save();
  await rename(docker, twin.Id, name);
}

async function rename(docker: DockerClient, id: string, name: string): Promise<void> {
  try {
    await docker.call("POST", `/containers/${id}/rename`, { query: { name } });
  } catch (cause) {
    const holder = await docker.container(name);
    if (holder === undefined || nameOf(holder) !== name) throw cause;
    throw new CliError(`something has started ${name} during the move`, {
      code: NAME_TAKEN,
      hint: INTRUDER_HINT,
      cause,
    });
  }
}

function ifNameTaken(error: unknown): void {
  if (!(error instanceof CliError && error.code === NAME_TAKEN)) throw error;
}

function succeed(project: MovedProject, id: string): void {
  project.containers = project.containers.map(({ wasRunning }) => ({ id, wasRunning }));
  if (project.adopted) project.adopted = { ...project.adopted, id };
}

async function createTwin(docker: DockerClient, id: string, name: string): Promise<void> {
  // This inspection lacks the labels that the move imagines.
  const original = await docker.json<DockerContainer>("GET", `/containers/${id}/json`);
  const { Config, HostConfig, Mounts, NetworkSettings } = original;
  const anonymous = Mounts.filter(isAnonymous);
  const isOther = (path: string | undefined): boolean =>
    !anonymous.some(({ Destination }) => Destination === path);
  const host = {
    ...HostConfig,
    AutoRemove: false,
    Binds: HostConfig.Binds?.filter((bind) => isOther(bind.split(":")[1])),
    Mounts: [
      ...(HostConfig.Mounts ?? []).filter(({ Target }) => isOther(Target)),
      ...anonymous.map(({ Name, Destination, RW }) => ({
        Type: "volume",
        Source: Name,
        Target: Destination,
        ReadOnly: !RW,
      })),
    ],
  };

  // Older releases of Docker create a container on only one network.
  const endpoints = Object.entries(NetworkSettings.Networks ?? {}).map(
    ([network, { IPAMConfig, Aliases }]) => [network, { IPAMConfig, Aliases }] as const,
  );
  // Docker 29 takes a chosen MAC address only from the endpoint.
  const first = endpoints
    .filter(([network]) => network === HostConfig.NetworkMode)
    .map(([network, settings]) => [network, { ...settings, MacAddress: Config.MacAddress }]);
  const hasTag = (await docker.image(Config.Image))?.Id === original.Image;
  const body = {
    ...Config,
    Image: hasTag ? Config.Image : original.Image,
    HostConfig: host,
    NetworkingConfig: { EndpointsConfig: Object.fromEntries(first) },
  };
  if ((await docker.container(name)) === undefined)
    await docker.call("POST", "/containers/create", { query: { name }, body });

  const twin = await docker.container(name);
  for (const [network, EndpointConfig] of endpoints) {
    if (twin?.NetworkSettings.Networks?.[network]) continue;
    const connection = { Container: name, EndpointConfig };
    await docker.call("POST", `/networks/${network}/connect`, { body: connection });
  }
}

async function stopAndAwaitRemoval(session: Session, container: DockerContainer): Promise<void> {
  const { docker } = session;
  await stopContainer(session, container);
  const deadline = performance.now() + REMOVAL_MS;
  while (await docker.container(container.Id)) {
    if (performance.now() > deadline)
      throw new CliError(`Docker has stopped ${nameOf(container)}, but does not remove it`);
    await sleep(POLL_MS);
  }
}
