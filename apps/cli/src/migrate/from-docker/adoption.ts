// Makes projects of the `docker run` containers that the command names.
import { projectOfUnit } from "../cluster/projects.js";
import { nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { isManager } from "../plan/roles.js";
import type { Session } from "../session.js";

/** Replaces each name of such a container with that of its project. A project of that name comes first. */
export async function adoptNamed(
  { api, docker, journal }: Session,
  names: readonly string[],
): Promise<string[]> {
  if (names.length === 0) return [];
  const containers = await docker.containers();
  const projects = [
    ...containers.map(projectOf),
    ...journal.state.projects.map(({ name }) => name),
  ];
  // A project that is down has only its volumes, which must not be mistaken for the container's.
  const volumes = await docker.volumes();
  const taken = [
    ...projects,
    ...(await api.units()).map(projectOfUnit),
    ...volumes.map(({ Labels }) => Labels?.["com.docker.compose.project"]),
  ];

  return names.map((name) => {
    const container = containers.find((one) => nameOf(one) === name);
    if (container === undefined || projects.includes(name)) return name;
    const earlier = docker.adopted.get(container.Id);
    if (earlier !== undefined || !isAdoptable(container)) return earlier ?? name;

    let project = name.toLowerCase().replaceAll(".", "-");
    while (taken.includes(project)) project += "-run";
    taken.push(project);
    docker.adopted.set(container.Id, project);
    return project;
  });
}

function isAdoptable(container: DockerContainer): boolean {
  const isOfSwarm = container.Config.Labels?.["com.docker.swarm.service.name"] !== undefined;
  return projectOf(container) === undefined && !isOfSwarm && !isManager(container);
}
