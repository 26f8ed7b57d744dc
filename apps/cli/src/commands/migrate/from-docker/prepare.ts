import { migrateDirectory } from "../../compose/remembered.js";
import { createProject } from "../cluster/projects.js";
import type { VolumeTransfer } from "../data/index.js";
import { importImages } from "../images/index.js";
import { writeAdditions } from "../journal/folders.js";
import { type Arrival, type MovedProject, newMoveId, savedContainer } from "../journal/records.js";
import { isManager } from "../plan/roles.js";
import { beginStep, type Session } from "../session.js";
import { recordBaseline } from "../verify/index.js";
import { type Candidate, deployableOf } from "./examine.js";
import type { ArrivalPlan } from "./plan.js";
import { reliesOnAutomaticSocket } from "./socket-access.js";

/** Returns the record of a planned move, and writes the files that it refers to. */
export async function newArrival(
  { api, environment }: Session,
  plan: ArrivalPlan,
): Promise<Arrival> {
  const projects: MovedProject[] = [];
  for (const { moved, additions } of plan.candidates) {
    const remembered = await writeAdditions(
      migrateDirectory(environment),
      moved.remembered,
      additions,
    );
    projects.push({ ...moved, remembered });
  }

  const own = projects.flatMap(({ containers }) => containers.map(({ id }) => id));
  return {
    direction: "from-docker",
    step: "images",
    id: newMoveId(),
    projects,
    networks: plan.networks,
    volumes: plan.volumes,
    managers: plan.managers.filter(({ Id }) => !own.includes(Id)).map(savedContainer),
    keepsSocketSetting: await reliesOnAutomaticSocket(api),
    hasCreated: false,
    kept: [],
  };
}

/** Does all that is possible while Docker serves. It changes nothing of Docker's. */
export async function prepareArrival(
  session: Session,
  plan: ArrivalPlan,
  move: Arrival,
  transfer: VolumeTransfer,
): Promise<void> {
  await beginStep(session, move, "images", "Importing the images that Docker runs");
  const images = await importImages(session, plan.images);
  const triable = plan.candidates.filter(canBeTried).map(({ moved }) => moved.name);
  for (const project of move.projects) {
    project.images = images.filter((image) => image.project === project.name);
    if (triable.includes(project.name))
      await createProject(session.context, deployableOf(project), { dryRun: true });
  }

  await beginStep(session, move, "copy", "Copying the volumes while Docker serves");
  await transfer.prepare();

  await beginStep(session, move, "record", "Recording how the services answer");
  const pairs = plan.candidates
    .flatMap(({ pairs }) => pairs)
    .filter(({ container }) => !isManager(container));
  move.baseline = await recordBaseline(session, "from-docker", pairs);
}

/** Tells whether the cluster can plan a project while Docker still has its subnets and volumes. */
function canBeTried({ read: { project } }: Candidate): boolean {
  const attachments = Object.values(project.services).flatMap(({ networks = {} }) =>
    Object.values(networks),
  );
  return (
    !attachments.some((attachment) => attachment?.ipv4_address) &&
    !Object.values(project.networks).some(({ ipam }) => ipam.config?.length) &&
    !Object.values(project.volumes).some(({ external }) => external)
  );
}
