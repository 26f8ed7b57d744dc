// The part of the guard that lies in Docker's engine, and so holds for every client.
import { bothSettled } from "../all-settled.js";
import { containersOfProjects } from "../docker/lifecycle.js";
import { removeNetworks } from "../docker/networks.js";
import type { LeavingProject } from "../journal/records.js";
import type { SavedNetwork } from "../plan/networks.js";
import type { Session } from "../session.js";
import { addBlocks, removeBlocks } from "./blocks.js";
import { disable, enable, startable } from "./old-containers.js";

/** Replaces the projects' networks in Docker with blocks, and disables the containers that need none. */
export async function closeEngine(
  session: Session,
  projects: readonly { readonly name: string }[],
  networks: readonly SavedNetwork[],
): Promise<void> {
  const { docker, journal } = session;
  const replaceNetworks = async (): Promise<void> => {
    await removeNetworks(docker, networks, projects);
    await addBlocks(docker, networks);
  };
  const disableContainers = async (): Promise<void> => {
    const containers = await containersOfProjects(docker, projects);
    await disable(session, startable(containers, journal.state.networks));
  };
  await bothSettled(replaceNetworks(), disableContainers());
}

/** Undoes {@link closeEngine}, except that Docker's networks stay absent. It needs no journal. */
export async function openEngine(
  session: Session,
  projects: readonly LeavingProject[],
): Promise<void> {
  const { docker } = session;
  const names = projects.flatMap(({ networks }) => networks);
  const containers = await containersOfProjects(docker, projects);
  await bothSettled(removeBlocks(docker, names), enable(session, containers));
}
