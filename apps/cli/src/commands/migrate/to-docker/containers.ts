// Gives Docker stopped containers with a project's present images and settings.

import { layerFiles } from "../data/index.js";
import { dockerCompose } from "../docker/compose.js";
import { nameOf } from "../docker/labels.js";
import { exportImages } from "../images/index.js";
import type { LeavingProject, SavedContainer } from "../journal/records.js";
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
  for (const { container } of await pairDeployed(session, name)) {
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

/** Recreates the containers that are outdated. A container that has never run does not start at a boot. */
export async function updateContainers(session: Session, project: LeavingProject): Promise<void> {
  const { name, recreation } = project;
  if (recreation === undefined) return;

  // Another project may have moved a shared tag.
  project.images = await exportImages(session, name, project.images);
  const { options, replicas, environment } = recreation;
  const scales = Object.entries(replicas).map(([service, count]) => `--scale=${service}=${count}`);
  const args = [
    "up",
    "--no-start",
    "--no-deps",
    "--no-build",
    "--pull=never",
    ...scales,
    "--",
    ...Object.keys(replicas),
  ];
  await dockerCompose(session.docker, options, { ...session.environment, ...environment }, args);
}

/** Returns the containers that take over. Those of services that are gone stay stopped for good. */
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
