// Gives Docker containers with a project's present images and settings.

import { layerFiles } from "../data/index.js";
import { dockerCompose } from "../docker/compose.js";
import { nameOf } from "../docker/labels.js";
import { containersOfProjects, existingContainers, revive } from "../docker/lifecycle.js";
import type { DockerContainer } from "../docker/types.js";
import { exportImages, settleSharedTags } from "../images/index.js";
import type { LeavingProject, SavedContainer } from "../journal/records.js";
import { isOneOff, serviceOf } from "../plan/inventory.js";
import { isManager } from "../plan/roles.js";
import type { Session } from "../session.js";
import { pairDeployed } from "../sides.js";

/** Saves the old containers that have files of their own as images, and returns those images' names. */
export async function keepLayers(
  session: Session,
  { name }: LeavingProject,
  tag: string,
): Promise<string[]> {
  const { docker } = session;
  const kept: string[] = [];
  const replaced = (await pairDeployed(session, name)).map(({ container }) => container);
  for (const container of [...replaced, ...(await removedSinceMove(session, name))]) {
    if ((await layerFiles(docker, container)).length === 0) continue;
    const repo = `localhost/replaced/${nameOf(container)
      .toLowerCase()
      .match(/[a-z\d]+/g)
      ?.join("-")}`;
    await docker.call("POST", "/commit", {
      query: { container: container.Id, repo, tag },
      body: {},
    });
    kept.push(`the image ${repo}:${tag}`);
  }
  return kept;
}

/** Returns the old containers whose successors the user has removed from Flotilla. */
async function removedSinceMove(session: Session, name: string): Promise<DockerContainer[]> {
  const moved = session.journal.state.projects.find((project) => project.name === name);
  if (moved === undefined) return [];
  const paired = (await pairDeployed(session, name)).map(({ container }) => container.Id);
  const old = await existingContainers(session.docker, moved.containers);
  return old
    .filter((container) => !isOneOff(container) && !paired.includes(container.Id))
    .filter((container) => Object.hasOwn(moved.replicas, serviceOf(container)));
}

/** Recreates the containers that are outdated. A container that has never run does not start at a boot. */
export async function updateContainers(session: Session, project: LeavingProject): Promise<void> {
  const { name, recreation } = project;
  if (recreation === undefined) return;

  // Another project may have moved a shared tag.
  project.images = await exportImages(
    session,
    name,
    project.images,
    Object.keys(recreation.replicas),
  );
  await removeAdopted(session, project);
  // A later `up` would start them as they are, without their restart policies. The volumes stay.
  for (const { Id } of await removedSinceMove(session, name))
    await session.docker.call("DELETE", `/containers/${Id}`);
  await composeUp(session, recreation, ["--no-start"], Object.keys(recreation.replicas));
  await finishRenames(session, project);
  await settleSharedTags(session.docker, project.images);
}

/** Compose does not replace a container of `docker run`, whose name it needs. The volumes stay. */
async function removeAdopted({ docker }: Session, project: LeavingProject): Promise<void> {
  for (const { Id } of await containersOfProjects(docker, [project])) {
    if (docker.adopted.has(Id)) await docker.call("DELETE", `/containers/${Id}`);
  }
}

/** Starts a project in Docker. Only Compose's own start gives new containers their inline configs and secrets. */
export async function startSuccessors(
  session: Session,
  { containers, recreation }: LeavingProject,
): Promise<void> {
  if (recreation !== undefined) {
    const idle = await existingContainers(
      session.docker,
      containers.filter(({ wasRunning }) => !wasRunning),
    );
    const services = Object.keys(recreation.replicas).filter(
      (service) => !idle.map(serviceOf).includes(service),
    );
    await composeUp(session, recreation, ["--detach", "--no-recreate"], services);
  }
  await revive(session, containers);
}

/** Returns the containers that take over. */
export async function successorsOf(
  session: Session,
  { name, running }: LeavingProject,
): Promise<SavedContainer[]> {
  const earlier = session.journal.state.projects.find(
    (project) => project.name === name,
  )?.containers;
  const pairs = await pairDeployed(session, name);
  return pairs.map(({ container, unit }) => {
    // A manager was stopped only because Flotilla cannot run it.
    const resumes =
      isManager(container) && earlier?.find(({ id }) => id === container.Id)?.wasRunning !== false;
    return { id: container.Id, wasRunning: resumes || running.includes(unit) };
  });
}

/** Runs `docker compose up` for exactly these services, with the images that Docker has. */
async function composeUp(
  session: Session,
  { options, replicas, environment }: NonNullable<LeavingProject["recreation"]>,
  flags: readonly string[],
  services: readonly string[],
): Promise<void> {
  if (services.length === 0) return;
  const scales = services.map((service) => `--scale=${service}=${replicas[service]}`);
  // Compose 1 pulls only a missing image.
  const pulling = session.compose.isVersion1 ? [] : ["--pull=never"];
  const args = [
    "up",
    ...flags,
    "--no-deps",
    "--no-build",
    ...pulling,
    ...scales,
    "--",
    ...services,
  ];
  await dockerCompose(session, options, { ...session.environment, ...environment }, args);
}

/**
 * Compose creates a replacement as `OLD-ID_NAME`, and renames it last. After an interruption, it keeps
 * that container under the temporary name, by which other containers would not find it.
 */
async function finishRenames({ docker }: Session, project: LeavingProject): Promise<void> {
  const containers = await containersOfProjects(docker, [project]);
  const taken = containers.map(nameOf);
  for (const container of containers) {
    const name = nameOf(container).replace(/^[0-9a-f]{12}_/, "");
    if (taken.includes(name)) continue;
    await docker.call("POST", `/containers/${container.Id}/rename`, { query: { name } });
  }
}
