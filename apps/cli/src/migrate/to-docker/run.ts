import { CliError } from "../../errors.js";
import { allSettled } from "../all-settled.js";
import { reclaimSubnets } from "../cluster/networks.js";
import { startProject, unitsOf } from "../cluster/projects.js";
import { VolumeTransfer } from "../data/index.js";
import { requireRestorable } from "../docker/network-request.js";
import { noteNewMembers, readPresent } from "../docker/networks.js";
import { failureLines } from "../failure.js";
import { closeEngine } from "../guard/engine.js";
import { reroute } from "../guard/projects.js";
import { exportImages, settleSharedTags } from "../images/index.js";
import {
  type Departure,
  hasReached,
  isSwitching,
  networksOf,
  newMoveId,
} from "../journal/records.js";
import type { Row } from "../plan/rows.js";
import { beginStep, outlastTerminal, type Session } from "../session.js";
import { verifyMove } from "../verify/index.js";
import { backupRows } from "./backups.js";
import { recordFlotilla } from "./baseline.js";
import { keepLayers } from "./containers.js";
import type { DeparturePlan } from "./plan.js";
import { closeDeparture, involvesFlotilla, startsOf, switchToDocker } from "./switch.js";

/** Carries out a plan. If it fails while Flotilla still has the containers, those start again. */
export async function runDeparture(
  session: Session,
  { leaving, volumes }: DeparturePlan,
): Promise<void> {
  const move: Departure = {
    direction: "to-docker",
    step: "images",
    id: newMoveId(),
    projects: leaving,
    volumes,
    kept: [],
  };
  await complete(session, move, (transfer) => prepare(session, move, transfer));
}

/** Continues a switch. Rejects in the end if that undoes a failed move. */
export async function resumeDeparture(session: Session, move: Departure): Promise<void> {
  const { knownStarts } = move;
  if (hasReached(move, "start")) {
    if (involvesFlotilla(move)) await refuseRedeployed(session, move);
  } else if (
    knownStarts &&
    (await startsOf(session, move)).some((id) => !knownStarts.includes(id))
  ) {
    // Flotilla has run since, so the finished copies are outdated.
    move.id = newMoveId();
    move.step = "stop-flotilla";
  }
  await complete(session, move, async () => undefined);
}

async function prepare(session: Session, move: Departure, transfer: VolumeTransfer): Promise<void> {
  await requireRestorable(session.docker, networksOf(session.journal.state, move.projects));

  await beginStep(session, move, "images", "Giving Docker the images that Flotilla runs");
  for (const project of move.projects.filter(({ recreation }) => recreation)) {
    move.kept = [...move.kept, ...(await keepLayers(session, project, move.id))];
    project.images = await exportImages(session, project.name, project.images);
    await settleSharedTags(session.docker, project.images);
  }

  await beginStep(session, move, "copy", "Copying the volumes while Flotilla serves");
  await transfer.prepare();

  await beginStep(session, move, "record", "Recording how the services answer");
  move.baseline = await recordFlotilla(session, move.projects);
}

async function complete(
  session: Session,
  move: Departure,
  before: (transfer: VolumeTransfer) => Promise<void>,
): Promise<void> {
  try {
    await using transfer = new VolumeTransfer(session, "to-docker", move.volumes, move.id);
    await before(transfer);
    outlastTerminal();
    await switchToDocker(session, move, transfer);
  } catch (error) {
    throw await recover(session, move, error);
  }

  const differences = await verify(session, move);
  // After a failed move, Flotilla may be down.
  const backups = await backupRows(session, move.projects).catch(() => []);
  await closeDeparture(session, move);
  printResult(session, move, backups);

  const failure = move.undoes?.failure;
  if (failure)
    throw new CliError("the move has failed, and Docker runs the projects again", {
      details: failure,
    });
  if (differences.length === 0) return;
  throw new CliError("Docker has the projects, but they differ from what Flotilla ran", {
    details: differences,
    hint: "docker logs may say why; flotilla migrate from-docker moves them again",
  });
}

async function verify(session: Session, move: Departure): Promise<string[]> {
  const { baseline, projects, volumes } = move;
  if (baseline === undefined) return [];
  await beginStep(session, move, "verify", "Comparing the services with the record");
  return verifyMove(session, baseline, {
    images: projects.flatMap(({ images }) => images),
    volumes,
  });
}

/** Keeps the projects in Flotilla if that is still possible. Returns the error to report. */
async function recover(session: Session, move: Departure, error: unknown): Promise<unknown> {
  if (!isSwitching(move)) {
    await session.journal.endMove();
    return error;
  }

  const details = [...(move.undoes?.failure ?? []), ...failureLines(error)];
  if (move.undoes === undefined && !hasReached(move, "remove")) {
    try {
      await restartFlotilla(session, move);
      return new CliError("the move has failed, and Flotilla runs the projects again", { details });
    } catch (second) {
      details.push(...failureLines(second));
    }
  }
  return new CliError(
    `the move to Docker has stopped at the step ${move.step}, and services may be down`,
    {
      details,
      hint: "fix that, and run flotilla migrate to-docker to continue",
    },
  );
}

async function restartFlotilla(session: Session, move: Departure): Promise<void> {
  const { api, context, docker, journal } = session;
  await journal.releaseSpace();
  if (move.knownStarts !== undefined) {
    // Docker may have new containers, which the next attempt must connect again.
    const networks = networksOf(journal.state, move.projects);
    noteNewMembers(networks, await readPresent(docker, move.projects));
    await journal.save();
    await closeEngine(session, move.projects, networks);
    await reclaimSubnets(api, networks);
  }
  await allSettled(move.projects, ({ name, running }) => startProject(context, name, running));
  await reroute(session, move.projects, { from: "neither", to: "flotilla" });
  await journal.endMove();
}

async function refuseRedeployed({ api }: Session, { projects }: Departure): Promise<void> {
  for (const { name } of projects) {
    if ((await unitsOf(api, name)).length === 0) continue;
    throw new CliError(
      `cannot continue: Docker has the data of ${name}, but it was deployed in Flotilla again`,
      {
        hint: `run flotilla compose -p ${name} down; what it has written to volumes stays in Flotilla`,
      },
    );
  }
}

function printResult(
  { say }: Session,
  { projects, kept }: Departure,
  backups: readonly Row[],
): void {
  say(`Docker now runs ${projects.map(({ name }) => name).join(", ")}.`);
  for (const place of kept) say(`  Replaced data is kept in ${place}`);
  say(
    "Flotilla keeps its copies of the volumes. flotilla volume ls lists them, and flotilla volume rm deletes them.",
  );
  for (const { subject, text, hint } of backups) {
    say(`${subject}: ${text}`);
    say(`  hint: ${hint}`);
  }
}
