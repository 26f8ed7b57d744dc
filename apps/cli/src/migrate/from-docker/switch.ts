/**
 * The switch from Docker. Its order keeps the two sides from running at once, wherever it is interrupted:
 *
 * 1. Docker's containers lose their restart policies, and stop. No boot starts them after that.
 * 2. The guard keeps others from starting them. The data is copied, and Flotilla's containers are
 *    created but not started.
 * 3. The journal records the step `start`. Before it, Docker has the present data; after it, Flotilla.
 *
 * It looks for intruders before the stop, before the start, and until the end of the verification.
 */
import { CliError } from "../../errors.js";
import { allSettled, bothSettled, forProjects } from "../all-settled.js";
import { keepIdentities } from "../cluster/identities.js";
import { createNetworks, releaseSubnets } from "../cluster/networks.js";
import {
  createProject,
  projectOfUnit,
  signatureOf,
  startProject,
  stopProject,
} from "../cluster/projects.js";
import type { VolumeTransfer } from "../data/index.js";
import { nameOf } from "../docker/labels.js";
import { containersOfProjects, existingContainers, retire } from "../docker/lifecycle.js";
import type { DockerContainer } from "../docker/types.js";
import { closeEngine } from "../guard/engine.js";
import { installWrappers, reroute } from "../guard/projects.js";
import { forgetReturn } from "../guard/returned.js";
import { remember } from "../journal/folders.js";
import { type Arrival, hasReached, isSwitching } from "../journal/records.js";
import { creationRounds } from "../plan/creation-order.js";
import { isOneOff } from "../plan/inventory.js";
import { isManager } from "../plan/roles.js";
import { beginStep, type Session } from "../session.js";
import { differingAddresses, unchangedAnswers, verifyMove } from "../verify/index.js";
import { deployableOf } from "./examine.js";
import { findIntruders, findOutsiders, refuseIntruders } from "./intruders.js";
import { replaceSelfRemoving } from "./self-removing.js";
import { withSocketAccess } from "./socket-access.js";

/** Switches to Flotilla, or continues that. Each step can be repeated. Throws if the result differs. */
export async function switchToFlotilla(
  session: Session,
  move: Arrival,
  transfer: VolumeTransfer,
): Promise<void> {
  const { api, context, docker } = session;
  const requireNoIntruder = async (): Promise<void> =>
    refuseIntruders(await findIntruders(docker, move));

  if (!hasReached(move, "start")) {
    await stopDocker(session, move);

    await beginStep(session, move, "copy-changes", "Copying the last changes");
    const [kept] = await bothSettled(
      transfer.finish(),
      closeEngine(session, move.projects, move.networks),
    );
    move.kept = [...new Set([...move.kept, ...kept])];

    move.hasCreated = true;
    await beginStep(session, move, "networks", "Moving the networks' subnets");
    await bothSettled(createNetworks(api, move.networks), keepIdentities(api, move.projects));

    await beginStep(session, move, "create", "Creating Flotilla's containers");
    await createProjects(session, move);
    await requireNoIntruder();
  }

  await beginStep(session, move, "start", "Starting the projects");
  await forProjects(session, move.projects, ({ name, running, completed }) =>
    startProject(context, name, running, completed),
  );
  await reroute(session, move.projects, { from: "neither", to: "flotilla" });

  await beginStep(session, move, "verify", "Comparing the services with the record");
  const images = move.projects.flatMap((project) => project.images);
  const options = { images, volumes: move.volumes, beforeRound: requireNoIntruder };
  const details = move.baseline ? await verifyMove(session, move.baseline, options) : [];
  details.push(...(await differingAddresses(api, move.projects)));
  await requireNoIntruder();
  if (details.length > 0)
    throw new CliError("the services differ from what Docker ran", { details });
}

async function stopDocker(session: Session, move: Arrival): Promise<void> {
  const {
    docker,
    journal: { state },
  } = session;
  const isResumed = isSwitching(move);
  const containers = await plannedContainers(session, move);
  move.exclusiveSince = new Date().toISOString();
  if (!isResumed) {
    refuseChangedStates(move, containers);
    refuseIntruders(await findOutsiders(docker, move));
    const names = move.networks.map(({ network }) => network.Name);
    const others = state.projects.filter(
      ({ name }) => !move.projects.some((one) => one.name === name),
    );
    state.projects = [...others, ...move.projects];
    state.networks = [
      ...state.networks.filter(({ network }) => !names.includes(network.Name)),
      ...move.networks,
    ];
    state.managers = [...state.managers, ...move.managers];
  }

  await beginStep(session, move, "stop-docker", "Stopping Docker's containers");
  await installWrappers(session, move.projects, "neither");
  // Someone may have started the containers that an interrupted move had created.
  if (move.hasCreated)
    await allSettled(move.projects, ({ name }) => stopProject(session.context, name));
  const managers = [
    ...(await existingContainers(docker, move.managers)),
    ...containers.filter(isManager),
  ];
  await retire(session, managers);
  // A proxy may have a site for a manager, which ends on purpose. All others still answer.
  if (move.baseline && !isResumed && managers.some(({ State }) => State.Running))
    move.baseline = { ...move.baseline, answers: await unchangedAnswers(move.baseline.answers) };
  await replaceSelfRemoving(session, move);
  await retire(
    session,
    containers.filter((container) => !isManager(container) && !container.HostConfig.AutoRemove),
  );

  const stopped = await containersOfProjects(docker, move.projects);
  move.lastStarts = Object.fromEntries(stopped.map(({ Id, State }) => [Id, State.StartedAt]));
}

/** Throws if the plan would run a job again that has finished since, or leave out a container that has started. */
export function refuseChangedStates(
  { projects }: Arrival,
  containers: readonly DockerContainer[],
): void {
  const planned = projects.flatMap((project) => project.containers);
  const changed = containers.find(({ Id, State }) =>
    planned.some(({ id, wasRunning }) => id === Id && wasRunning !== State.Running),
  );
  if (changed === undefined) return;
  const event = changed.State.Running ? "started" : "stopped";
  throw new CliError(`${nameOf(changed)} has ${event} since the plan was made`, {
    hint: "Docker still serves; run the command again",
  });
}

/** Returns the projects' containers. Throws if one is new, because the plan's images and volumes may not fit it. */
async function plannedContainers(
  { docker }: Session,
  { projects }: Arrival,
): Promise<DockerContainer[]> {
  const planned = projects.flatMap(({ containers }) => containers.map(({ id }) => id));
  const containers = await containersOfProjects(docker, projects);
  const added = containers.find(
    (container) =>
      !planned.includes(container.Id) && (container.State.Running || !isOneOff(container)),
  );
  if (added === undefined) return containers;
  throw new CliError(`Docker has created ${nameOf(added)} since the plan was made`, {
    hint: "run the command again",
  });
}

async function createProjects(session: Session, move: Arrival): Promise<void> {
  const { api, context, environment, journal } = session;
  await withSocketAccess(session, move, async () => {
    for (const round of creationRounds(move.projects)) {
      await forProjects(session, round, async (project) => {
        await createProject(context, deployableOf(project));
      });
    }
  });

  // The units now have the subnets that their files define, and a later edit must be able to change those.
  const declared = move.networks.filter(({ isDeclared }) => isDeclared);
  await releaseSubnets(
    api,
    declared.map(({ network }) => network.Name),
  );

  const arriving = journal.state.projects.filter(({ name }) =>
    move.projects.some((project) => project.name === name),
  );
  for (const project of arriving) {
    await remember(environment, project.remembered);
    await forgetReturn(environment, project.name);
  }
  const units = await api.units();
  await allSettled(arriving, async (project) => {
    const own = units.filter((unit) => projectOfUnit(unit) === project.name);
    project.unitHashes = Object.fromEntries(own.map(({ name, hash }) => [name, hash]));
    project.signature = await signatureOf(api, project.name);
  });
}
