// Docker deletes a container of `docker run --rm` when it stops, with its anonymous volumes.
import { setTimeout as sleep } from "node:timers/promises";
import { CliError } from "../../errors.js";
import type { DockerClient } from "../docker/client.js";
import { nameOf } from "../docker/labels.js";
import { graceMsOf } from "../docker/time-limits.js";
import type { DockerContainer } from "../docker/types.js";
import type { Arrival, MovedProject } from "../journal/records.js";
import { isAnonymous } from "../plan/as-run/container-mounts.js";
import type { Session } from "../session.js";

const REMOVAL_MS = 120_000;
const POLL_MS = 50;

/**
 * Stops each such container of a move, and puts a stopped twin without `--rm` in its place. The twin
 * holds the volumes, and runs on the way back. It can be repeated after an interruption.
 */
export async function replaceSelfRemoving(session: Session, move: Arrival): Promise<void> {
  const { docker, journal } = session;
  for (const { name: project, adopted } of move.projects) {
    if (adopted?.twinName === undefined) continue;
    const { id, name, twinName } = adopted;
    const present = await docker.container(id);
    if (present?.HostConfig.AutoRemove) {
      await createTwin(docker, id, twinName);
      await stopAndAwaitRemoval(docker, present);
    }

    const twin = await docker.container(twinName);
    if (twin === undefined) continue;
    const records = [...move.projects, ...journal.state.projects];
    for (const record of records.filter((one) => one.name === project)) succeed(record, twin.Id);
    docker.adopted.set(twin.Id, project);
    await journal.save();
    await docker.call("POST", `/containers/${twin.Id}/rename`, { query: { name } });
  }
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
  const first = endpoints.filter(([network]) => network === HostConfig.NetworkMode);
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

async function stopAndAwaitRemoval(
  docker: DockerClient,
  container: DockerContainer,
): Promise<void> {
  await docker.call("POST", `/containers/${container.Id}/stop`, { graceMs: graceMsOf(container) });
  const deadline = performance.now() + REMOVAL_MS;
  while (await docker.container(container.Id)) {
    if (performance.now() > deadline)
      throw new CliError(`Docker has stopped ${nameOf(container)}, but does not remove it`);
    await sleep(POLL_MS);
  }
}
