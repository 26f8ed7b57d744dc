import { quoted } from "../../local-process/own-program.js";
import { reserveAtBoot } from "../boot-routes.js";
import { signatureOf } from "../cluster/projects.js";
import { VolumeTransfer } from "../data/index.js";
import type { ComposeCommand } from "../docker/compose-command.js";
import { containersOfProjects } from "../docker/lifecycle.js";
import { failureLines } from "../failure.js";
import { addBlocks } from "../guard/blocks.js";
import {
  type Arrival,
  type Departure,
  hasReached,
  isSwitching,
  type LeavingProject,
  type MovedProject,
  newMoveId,
  savedContainer,
} from "../journal/records.js";
import { outlastTerminal, type Session } from "../session.js";
import { resumeDeparture } from "../to-docker/run.js";
import { findIntruders } from "./intruders.js";
import type { ArrivalPlan } from "./plan.js";
import { newArrival, prepareArrival } from "./prepare.js";
import { endSecondWriters, settleIntruders, withoutSecondWriters } from "./second-writers.js";
import { removeUnusedTwins, settleSelfRemoving } from "./self-removing.js";
import { switchToFlotilla } from "./switch.js";
import { requireWayBack } from "./way-back.js";

/** Carries out a plan. If the switch fails, the projects return to Docker. */
export async function runArrival(session: Session, plan: ArrivalPlan): Promise<void> {
  const move = await newArrival(session, plan);
  await complete(session, move, (transfer) => prepareArrival(session, plan, move, transfer));
}

/** Continues a switch that was interrupted. */
export async function resumeArrival(session: Session, move: Arrival): Promise<void> {
  const intruders = await findIntruders(session.docker, move);
  if (intruders.length > 0 && hasReached(move, "start"))
    await settleIntruders(session, move, intruders);
  else if (intruders.length > 0) move.id = newMoveId();

  await complete(session, move, async () => undefined);
}

/** Tells whether the user has deployed a project since its unfinished move started it. */
export async function isSuperseded({ api, journal }: Session, move: Arrival): Promise<boolean> {
  if (!hasReached(move, "start")) return false;
  for (const { name, signature } of journal.state.projects) {
    const isArriving = move.projects.some((project) => project.name === name);
    if (isArriving && signature !== (await signatureOf(api, name))) return true;
  }
  return false;
}

/** Turns an unfinished switch around. Docker's containers become as they were, with any new writes. */
export async function undoArrival(
  session: Session,
  move: Arrival,
  failure?: readonly string[],
): Promise<void> {
  if (hasReached(move, "start")) await endSecondWriters(session, move, failure);
  await requireWayBack(session, move, failure);
  await settleSelfRemoving(session, move);
  // The networks of earlier moves stay in Flotilla.
  const ownNetworks = move.networks.map(({ network }) => network.Name);
  const projects: LeavingProject[] = [];
  for (const {
    name,
    containers: planned,
    images,
    definedNetworks,
    externalNetworks,
  } of move.projects) {
    const present = await containersOfProjects(session.docker, [{ name }]);
    const containers = present.map(
      (container) => planned.find(({ id }) => id === container.Id) ?? savedContainer(container),
    );
    projects.push({
      name,
      running: [],
      volumes: {},
      networks: [...definedNetworks, ...externalNetworks].filter((one) =>
        ownNetworks.includes(one),
      ),
      images,
      containers,
    });
  }

  const managers = move.managers.filter(({ wasRunning }) => wasRunning);
  const departure: Departure = {
    direction: "to-docker",
    step: "stop-flotilla",
    id: newMoveId(),
    projects: await withoutSecondWriters(session, move, projects),
    volumes: hasReached(move, "start") ? move.volumes : [],
    kept: [],
    undoes: { hasCreated: move.hasCreated, managers, ...(failure && { failure }) },
  };
  await resumeDeparture(session, departure);
}

async function complete(
  session: Session,
  move: Arrival,
  prepare: (transfer: VolumeTransfer) => Promise<void>,
): Promise<void> {
  const { journal, say } = session;
  try {
    await using transfer = new VolumeTransfer(session, "from-docker", move.volumes, move.id);
    await prepare(transfer);
    outlastTerminal();
    await switchToFlotilla(session, move, transfer);
  } catch (error) {
    if (!isSwitching(move)) {
      await journal.endMove();
      // A twin or reservation that stays is harmless, and must not hide the error.
      await removeUnusedTwins(session, move).catch(() => undefined);
      const { networks, projects } = journal.state;
      await reserveAtBoot(networks, projects.length > 0).catch(() => undefined);
      throw error;
    }
    const failure = failureLines(error);
    say(`The move has failed, and is being undone: ${failure[0]}`);
    await journal.releaseSpace();
    return undoArrival(session, move, failure);
  }
  await blockStandIns(session, move);
  await journal.endMove();
  printResult(session, move);
}

/** Replaces a move's stand-ins with blocks. One that another container uses stays, and the way back names it. */
async function blockStandIns(
  { docker, journal }: Session,
  { standIns = [] }: Arrival,
): Promise<void> {
  for (const id of standIns) await docker.call("DELETE", `/networks/${id}`).catch(() => undefined);
  if (standIns.length > 0) await addBlocks(docker, journal.state.networks);
}

function printResult({ compose, journal, say }: Session, move: Arrival): void {
  const { projects, kept } = move;
  say(
    `Flotilla now runs ${projects.map(({ name }) => name).join(", ")}. Use flotilla compose in their folders.`,
  );
  for (const copy of kept)
    say(`  The data of an earlier move is kept; flotilla volume rm ${copy} deletes it.`);
  say(
    "Docker keeps its stopped containers, images and volumes. flotilla migrate to-docker goes back.",
  );
  say("To free that space later, run:");
  for (const command of cleanupCommands(move, journal.state.projects, compose)) say(`  ${command}`);
}

/** Returns the commands that delete what Docker still has of the projects of a move, and of no other. */
export function cleanupCommands(
  { projects, volumes }: Arrival,
  allMoved: readonly MovedProject[],
  compose: ComposeCommand,
): string[] {
  // A manager such as Portainer keeps the files of its stacks in a volume.
  const withFiles = volumes.filter(({ dockerName }) =>
    allMoved.some(({ remembered }) => remembered.directory.includes(`/volumes/${dockerName}/`)),
  );
  return projects.map(({ name, adopted, remembered }) => {
    if (adopted) return `docker rm --volumes ${adopted.name}`;
    const words = ["FLOTILLA_GUARD=off", compose.name, "-p", name];
    if (compose.isVersion1) words.push(...fileOptions(remembered));
    const down = `${words.join(" ")} down`;
    const kept = withFiles.find(({ project }) => project === name);
    return kept
      ? `${down} --rmi all  # ${kept.dockerName} has Compose files that are in use`
      : `${down} --volumes --rmi all`;
  });
}

/** Returns the options with which Compose loads a project's files from any folder. */
function fileOptions({ files, envFiles }: MovedProject["remembered"]): string[] {
  return [
    ...files.map((file) => `-f ${quoted(file)}`),
    ...envFiles.map((file) => `--env-file ${quoted(file)}`),
  ];
}
