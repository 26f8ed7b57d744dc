// The guard cannot block `docker run`, which a service of the host may repeat when the move stops its container.
import { CliError } from "../../errors.js";
import type { DockerClient } from "../docker/client.js";
import { nameOf, projectOf } from "../docker/labels.js";
import { containersOfProjects } from "../docker/lifecycle.js";
import type { DockerContainer, DockerMount } from "../docker/types.js";
import { type Arrival, hasReached } from "../journal/records.js";
import { intrudes } from "./footprints.js";

/** The hint for a move that has failed because of an intruder. */
export const INTRUDER_HINT = "turn off the service or job that does so before you move again";

/** A container that Docker has started during a move, in the place of moving ones. */
export interface Intruder {
  readonly container: DockerContainer;
  /** The moving projects whose labels, names or data it has. */
  readonly projects: readonly string[];
}

/** An entry of `GET /containers/json`. */
interface Listed {
  readonly Id: string;
  /** They start with a slash. A link adds one with a second slash. */
  readonly Names: readonly string[];
  readonly Mounts: readonly DockerMount[] | null;
}

/** Returns the projects' containers that Docker has started or created since their stop, and the outsiders. */
export async function findIntruders(docker: DockerClient, move: Arrival): Promise<Intruder[]> {
  const members = await containersOfProjects(docker, move.projects);
  const restarted = members
    .filter(({ Id, State }) => State.Running || State.StartedAt !== move.lastStarts?.[Id])
    // The guard is complete by then, so a container that has only been created cannot start.
    .filter(({ State }) => State.Status !== "created" || !hasReached(move, "start"))
    .map((container) => ({ container, projects: [projectOf(container) ?? ""] }));
  return [...restarted, ...(await findOutsiders(docker, move))];
}

/** Returns the intruders that belong to none of the moving projects. An undo neither stops nor replaces them. */
export async function findOutsiders(docker: DockerClient, move: Arrival): Promise<Intruder[]> {
  const planned = move.projects.flatMap(({ containers }) => containers.map(({ id }) => id));
  // The sites are down meanwhile, so only the suspects are inspected.
  const listed = await docker.json<Listed[]>("GET", "/containers/json", { query: { all: "1" } });
  const outsiders: Intruder[] = [];
  for (const entry of listed.filter(({ Id }) => !planned.includes(Id))) {
    const projects = await projectsIntrudedBy(entry, move);
    const container = projects.length > 0 ? await docker.container(entry.Id) : undefined;
    if (container === undefined || !hasRunSince(container, move.exclusiveSince)) continue;
    const isMember = move.projects.some(({ name }) => name === projectOf(container));
    if (!isMember) outsiders.push({ container, projects });
  }
  return outsiders;
}

/** Throws if there are any intruders. */
export function refuseIntruders(intruders: readonly Intruder[]): void {
  if (intruders.length === 0) return;
  const details = intruders.map(
    ({ container, projects }) =>
      `the container ${nameOf(container)} has a name or the data of project ${projects.join(", ")}`,
  );
  throw new CliError(`something has started ${namesOf(intruders).join(", ")} during the move`, {
    details,
    hint: INTRUDER_HINT,
  });
}

/** Returns the names of the intruders' containers. */
export function namesOf(intruders: readonly Intruder[]): string[] {
  return intruders.map(({ container }) => nameOf(container));
}

async function projectsIntrudedBy({ Names, Mounts }: Listed, move: Arrival): Promise<string[]> {
  const ownName = Names.map((name) => name.slice(1)).find((name) => !name.includes("/")) ?? "";
  const projects: string[] = [];
  for (const { name, footprint } of move.projects) {
    if (footprint && (await intrudes(footprint, ownName, Mounts ?? []))) projects.push(name);
  }
  return projects;
}

function hasRunSince({ State }: DockerContainer, time: string | undefined): boolean {
  return State.Running || (time !== undefined && Date.parse(State.StartedAt) > Date.parse(time));
}
