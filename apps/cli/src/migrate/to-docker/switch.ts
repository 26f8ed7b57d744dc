/**
 * The switch to Docker. Its order keeps the two sides from running at once, wherever it is interrupted:
 *
 * 1. Flotilla's containers stop. Docker's are prepared, and no boot would start them.
 * 2. The data is copied, and Flotilla's containers are removed.
 * 3. The journal records the step `start`. Only then do Docker's containers get their restart policies.
 */

import { ifAbsent } from "@flotilla/deploy/internal/light";
import { CliError } from "../../errors.js";
import { forProjects } from "../all-settled.js";
import { reserveAtBoot } from "../boot-routes.js";
import { forgetIdentities } from "../cluster/identities.js";
import { releaseSubnets } from "../cluster/networks.js";
import { removeProject, stopProject, unitsOf } from "../cluster/projects.js";
import { VolumeTransfer } from "../data/index.js";
import { containersOfProjects, retire, revive } from "../docker/lifecycle.js";
import { noteNewMembers, readPresent, restoreNetworks } from "../docker/networks.js";
import { restoreSocketSetting } from "../from-docker/socket-access.js";
import { openEngine } from "../guard/engine.js";
import { reroute } from "../guard/projects.js";
import { recordReturn } from "../guard/returned.js";
import { forget } from "../journal/folders.js";
import { type Departure, hasReached, type LeavingProject, networksOf } from "../journal/records.js";
import { beginStep, type Session } from "../session.js";
import { markOutdated } from "./backups.js";
import { startSuccessors, successorsOf, updateContainers } from "./containers.js";
import { planLeavingVolumes } from "./plan.js";

/** Switches to Docker, or continues that. Each step can be repeated. */
export async function switchToDocker(
  session: Session,
  move: Departure,
  transfer: VolumeTransfer,
): Promise<void> {
  if (!hasReached(move, "remove")) {
    await beginStep(session, move, "stop-flotilla", "Stopping Flotilla's containers");
    await reroute(session, move.projects, { from: "flotilla", to: "neither" });
    await stopBothSides(session, move);

    await beginStep(session, move, "networks", "Restoring Docker's networks");
    await reopenDocker(session, move.projects);

    await beginStep(session, move, "create", "Updating Docker's containers");
    for (const project of move.undoes ? [] : move.projects) {
      // An interrupted move may have removed its units. Its containers are then recorded already.
      if ((await unitsOf(session.api, project.name)).length === 0) continue;
      await updateContainers(session, project);
      project.containers = await successorsOf(session, project);
    }

    await beginStep(session, move, "copy-changes", "Copying the last changes");
    await copyChanges(session, move, transfer);
  }

  if (!hasReached(move, "start")) {
    await beginStep(session, move, "remove", "Removing Flotilla's containers");
    if (involvesFlotilla(move)) await removeFromFlotilla(session, move);
  }

  await beginStep(session, move, "start", "Starting Docker's containers");
  await forProjects(session, move.projects, (project) => startSuccessors(session, project));
  await reroute(session, move.projects, { from: "neither", to: "docker" });
}

/** Removes the projects from the journal, and starts the managers once no project is left, or if it undoes their stop. */
export async function closeDeparture(session: Session, move: Departure): Promise<void> {
  const { api, environment, journal } = session;
  const { state } = journal;
  const left = state.projects.filter(({ name }) =>
    move.projects.some((project) => project.name === name),
  );
  const staying = state.projects.filter((project) => !left.includes(project));
  for (const { remembered } of left) await forget(environment, remembered);

  const stayingUnits = await Promise.all(staying.map(({ name }) => unitsOf(api, name)));
  const managers =
    stayingUnits.flat().length === 0 ? state.managers : (move.undoes?.managers ?? []);
  await revive(session, managers);

  const networks = networksOf(state, move.projects);
  const stayingNetworks = state.networks.filter((network) => !networks.includes(network));
  await reserveAtBoot(stayingNetworks, staying.length > 0);
  // A move that failed early may have imported volumes. Its undo must not need Flotilla.
  if (!involvesFlotilla(move)) await markOutdated(session, move.projects).catch(() => undefined);
  if (involvesFlotilla(move)) await forgetIdentities(api, left);
  if (involvesFlotilla(move)) await restoreSocketSetting(session, staying);

  for (const { id } of [...managers, ...move.projects.flatMap(({ containers }) => containers)])
    delete state.policies[id];
  state.projects = staying;
  state.networks = stayingNetworks;
  state.managers = state.managers.filter(
    ({ id }) => !managers.some((manager) => manager.id === id),
  );
  await journal.endMove();
}

/** Returns the IDs of the projects' recent deployments that may have started containers. */
export async function startsOf({ api }: Session, { projects }: Departure): Promise<string[]> {
  const lists = await Promise.all(projects.map(({ name }) => api.deployments.list(name)));
  const starts = lists.flatMap((list) =>
    list.filter(({ action }) => action !== "stop" && action !== "down"),
  );
  return starts.map(({ id }) => id);
}

/** Tells whether Flotilla may have something of these projects. If not, it need not even be up. */
export function involvesFlotilla({ undoes }: Departure): boolean {
  return undoes?.hasCreated !== false;
}

/** Lets Docker's engine start the projects again, on the networks that they had. */
export async function reopenDocker(
  session: Session,
  projects: readonly LeavingProject[],
): Promise<void> {
  const { docker, journal } = session;
  await openEngine(session, projects);
  const networks = networksOf(journal.state, projects);
  const present = await readPresent(docker, projects);
  noteNewMembers(networks, present);
  await restoreNetworks(docker, networks, present);
}

async function stopBothSides(session: Session, move: Departure): Promise<void> {
  const { context, docker } = session;
  if (involvesFlotilla(move)) {
    await forProjects(session, move.projects, ({ name }) => stopProject(context, name));
    move.knownStarts = await startsOf(session, move);
  }

  // Docker may still be stopping a container for a killed command, or someone may have started one.
  const isUndisturbed = move.undoes?.failure !== undefined && move.volumes.length === 0;
  if (isUndisturbed) return;
  // A stop would delete a container of `docker run --rm` that the undone move has not replaced.
  const containers = await containersOfProjects(docker, move.projects);
  const lasting = containers.filter(
    ({ Id, HostConfig }) => !(move.undoes && HostConfig.AutoRemove && docker.adopted.has(Id)),
  );
  await retire(session, lasting);
}

async function copyChanges(
  session: Session,
  move: Departure,
  transfer: VolumeTransfer,
): Promise<void> {
  move.kept = [...new Set([...move.kept, ...(await transfer.finish())])];
  if (!move.projects.some(({ recreation }) => recreation)) return;

  // Docker names an anonymous volume only when it creates the container.
  const { volumes, remarks } = await planLeavingVolumes(session, move.projects);
  const refusal = remarks.find(({ refuses }) => refuses);
  if (refusal) throw new CliError(refusal.message, { hint: refusal.hint });
  const added = volumes.filter(
    ({ dockerName }) => !move.volumes.some((known) => known.dockerName === dockerName),
  );
  await using rest = new VolumeTransfer(session, "to-docker", added, move.id);
  move.kept = [...move.kept, ...(await rest.finish())];
  move.volumes = volumes;
}

/** Removes the projects' containers, rights and subnets, and records that their volumes are outdated. */
export async function removeFromFlotilla(session: Session, move: Departure): Promise<void> {
  const { api, context, journal } = session;
  await recordReturn(session, move.projects);
  await markOutdated(session, move.projects);
  await forProjects(session, move.projects, async ({ name }) => {
    await removeProject(context, name);
    const grants = journal.state.projects.find((project) => project.name === name)?.grants;
    for (const grant of grants ?? []) await api.dockerSocket.revoke(grant).catch(ifAbsent);
  });
  await releaseSubnets(
    api,
    networksOf(journal.state, move.projects).map(({ network }) => network.Name),
  );
}
