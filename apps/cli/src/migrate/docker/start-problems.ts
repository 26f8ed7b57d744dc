// Finds why Docker would refuse to start containers, while the other side still serves.
import { existsSync } from "node:fs";
import { projectOfUnit } from "../cluster/projects.js";
import {
  findPortProblem,
  type HeldPorts,
  heldInDocker,
  heldInFlotilla,
  publishedPortsOf,
} from "../plan/host-ports.js";
import type { Sides } from "../sides.js";
import { nameOf, projectOf } from "./labels.js";
import type { DockerContainer, DockerNetwork } from "./types.js";

/** A container that Docker is to start. */
export interface Start {
  readonly project: string;
  readonly container: DockerContainer;
}

/** A reason why Docker cannot start a container of a project. */
export interface StartProblem {
  readonly project: string;
  readonly text: string;
  readonly hint: string;
}

/** Finds the missing paths and devices without which Docker refuses a start. */
export function findMissingPaths({ project, container }: Start): StartProblem[] {
  const { Devices, Mounts: requests } = container.HostConfig;
  // Docker creates the missing source of a mount in the short syntax.
  const targets = (requests ?? []).map(({ Target }) => Target);
  const required = container.Mounts.filter(
    ({ Type, Destination }) => Type === "bind" && targets.includes(Destination),
  );
  const paths = [
    ...required.map(({ Source }) => Source),
    ...(Devices ?? []).map(({ PathOnHost }) => PathOnHost),
  ];
  return paths
    .filter((path) => path.startsWith("/") && !existsSync(path))
    .map((path) => ({
      project,
      text: `${nameOf(container)} needs ${path}, which does not exist`,
      hint: "put it back, or stop that container",
    }));
}

/**
 * Finds the missing paths and the taken ports of containers, once the `leaving` projects have stopped on
 * both sides. `networks` has those that Docker gets back.
 */
export async function findStartProblems(
  sides: Sides,
  starts: readonly Start[],
  leaving: readonly string[],
  networks: readonly DockerNetwork[],
): Promise<StartProblem[]> {
  const problems = starts.flatMap(findMissingPaths);
  const held = await heldAfterStop(sides, leaving);
  for (const { project, container } of starts) {
    const name = nameOf(container);
    const wanted = publishedPortsOf(container, networks);
    for (const ports of wanted) {
      const problem = await findPortProblem(ports, held);
      const hint = "free that port, or stop that container";
      if (problem)
        problems.push({ project, text: `${name} cannot start, because ${problem}`, hint });
    }

    // Containers of several machines may have had the same port.
    const fixed = wanted.filter(({ first, last }) => first === last);
    held.push(...fixed.map((ports) => ({ ...ports, holder: name })));
  }
  return problems;
}

async function heldAfterStop(
  { api, docker, machine }: Sides,
  leaving: readonly string[],
): Promise<HeldPorts[]> {
  const [units, { attachments }, containers] = await Promise.all([
    api.units(),
    api.network(),
    docker.containers(),
  ]);
  const isLeaving = (project: string | undefined): boolean =>
    project !== undefined && leaving.includes(project);
  const stopping = units.filter((unit) => isLeaving(projectOfUnit(unit))).map(({ name }) => name);
  const staying = attachments.filter(
    (one) => one.machine === machine && !stopping.includes(one.unit),
  );
  return [
    ...heldInFlotilla(staying),
    ...heldInDocker(containers, (container) => isLeaving(projectOf(container))),
  ];
}
