import { migrateDirectory } from "@flotilla/deploy/internal/light";
import { reserveAtBoot } from "../boot-routes.js";
import { checkCreation } from "../cluster/projects.js";
import type { VolumeTransfer } from "../data/index.js";
import { requireRestorable } from "../docker/network-request.js";
import { importImages } from "../images/index.js";
import { storeFiles } from "../journal/as-run.js";
import { type Arrival, type MovedProject, newMoveId, savedContainer } from "../journal/records.js";
import { isManager } from "../plan/roles.js";
import { beginStep, type Session } from "../session.js";
import { recordBaseline } from "../verify/index.js";
import { type Candidate, deployableOf } from "./examine.js";
import { footprintOf } from "./footprints.js";
import type { ArrivalPlan } from "./plan.js";
import { createTwins } from "./self-removing.js";
import { reliesOnAutomaticSocket } from "./socket-access.js";

/** Returns the record of a planned move, and writes the files that it refers to. */
export async function newArrival(
  { api, docker, environment }: Session,
  plan: ArrivalPlan,
): Promise<Arrival> {
  const projects: MovedProject[] = [];
  for (const { moved, definition, pairs } of plan.candidates) {
    const files = await storeFiles(migrateDirectory(environment), definition);
    const containers = pairs.map(({ container }) => container);
    const footprint = await footprintOf(docker, containers, plan.containers);
    projects.push({ ...moved, ...files, footprint });
  }

  for (const project of projects) project.identities = plan.identities.get(project.name) ?? {};

  const own = projects.flatMap(({ containers }) => containers.map(({ id }) => id));
  return {
    direction: "from-docker",
    step: "images",
    id: newMoveId(),
    projects,
    networks: plan.networks,
    volumes: plan.volumes,
    managers: plan.managers.filter(({ Id }) => !own.includes(Id)).map(savedContainer),
    standIns: plan.standIns.map(({ Id }) => Id),
    keepsSocketSetting: await reliesOnAutomaticSocket(api),
    hasCreated: false,
    kept: [],
  };
}

/** Does all that is possible while Docker serves. It only adds the twins of `--rm` containers to Docker. */
export async function prepareArrival(
  session: Session,
  plan: ArrivalPlan,
  move: Arrival,
  transfer: VolumeTransfer,
): Promise<void> {
  await requireRestorable(session.docker, move.networks);

  await beginStep(session, move, "images", "Importing the images that Docker runs");
  const images = await importImages(session, plan.images);
  const plannable = plan.candidates
    .filter((candidate) => canPlanEarly(candidate, move))
    .map(({ moved }) => moved.name);
  for (const project of move.projects) {
    project.images = images.filter((image) => image.project === project.name);
    if (plannable.includes(project.name))
      await checkCreation(session.context, deployableOf(project));
  }

  await beginStep(session, move, "copy", "Copying the volumes while Docker serves");
  await transfer.prepare();

  await beginStep(session, move, "record", "Recording how the services answer");
  const pairs = plan.candidates
    .flatMap(({ pairs }) => pairs)
    .filter(({ container }) => !isManager(container));
  move.baseline = await recordBaseline(session, "from-docker", pairs, move.networks);
  await reserveAtBoot([...session.journal.state.networks, ...move.networks], true);
  await createTwins(session, move);
}

/** Tells whether the cluster can plan a project while Docker still has its networks and volumes. */
function canPlanEarly({ moved, read: { project } }: Candidate, move: Arrival): boolean {
  // The cluster refuses a plan whose external network it does not have yet.
  const joinsMovingNetwork = move.networks.some(({ network }) =>
    moved.externalNetworks.includes(network.Name),
  );
  const attachments = Object.values(project.services).flatMap(({ networks = {} }) =>
    Object.values(networks),
  );
  return (
    !joinsMovingNetwork &&
    !attachments.some((attachment) => attachment?.ipv4_address) &&
    !Object.values(project.networks).some(({ ipam }) => ipam.config?.length) &&
    !Object.values(project.volumes).some(({ external }) => external)
  );
}
