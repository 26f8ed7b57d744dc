// Leaves one writer on a project's data after an intruder has started. The move's own containers give way,
// because a service would only start the intruder again.
import { consequence, harmless } from "@flotilla/client/internal";
import { CliError } from "../../errors.js";
import { allSettled } from "../all-settled.js";
import { stopProject } from "../cluster/projects.js";
import { nameOf, projectOf } from "../docker/labels.js";
import { existingContainers, retire } from "../docker/lifecycle.js";
import type { Arrival, LeavingProject } from "../journal/records.js";
import type { Session } from "../session.js";
import { findIntruders, findOutsiders, type Intruder, namesOf } from "./intruders.js";

/** Lets a switch resume after its start if the intruders have stopped. Throws if one still runs. */
export async function settleIntruders(
  session: Session,
  move: Arrival,
  intruders: readonly Intruder[],
): Promise<void> {
  const running = intruders.filter(isRunning);
  await stopInFlotilla(session, running);
  if (running.length > 0) throw haltError(running);

  const leftBehind = namesOf(intruders).map((name) =>
    consequence(
      "data-in-docker",
      name,
      `Docker has run ${name} since the copy, and what it wrote to volumes would stay in Docker`,
    ),
  );
  await session.context.consent.require(leftBehind);
  const containers = intruders.map(({ container }) => container);
  await retire(session, containers);
  const starts = containers.map(({ Id, State }) => [Id, State.StartedAt]);
  move.lastStarts = { ...move.lastStarts, ...Object.fromEntries(starts) };
  move.exclusiveSince = new Date().toISOString();
}

/**
 * Before the undo of a switch that has started, which may be refused, stops Flotilla's side of the projects that
 * Docker runs too. Throws for a running outsider, because the undo would replace the volumes under it.
 */
export async function endSecondWriters(
  session: Session,
  move: Arrival,
  failure: readonly string[] = [],
): Promise<void> {
  // If Docker does not answer, the undo reports that.
  const intruders = await findIntruders(session.docker, move).catch(() => []);
  const running = intruders.filter(isRunning);
  await stopInFlotilla(session, running);
  const hasOutsider = running.some(({ container }) =>
    move.projects.every(({ name }) => name !== projectOf(container)),
  );
  if (hasOutsider) throw haltError(running, failure);
}

/** Returns the projects of an undo. Those in whose place an outsider runs stay stopped, with a warning. */
export async function withoutSecondWriters(
  { context, docker }: Session,
  move: Arrival,
  projects: readonly LeavingProject[],
): Promise<LeavingProject[]> {
  const outsiders = (await findOutsiders(docker, move)).filter(isRunning);
  const result: LeavingProject[] = [];
  for (const project of projects) {
    const inItsPlace = outsiders.filter((outsider) => outsider.projects.includes(project.name));
    const toStart = project.containers.filter(({ wasRunning }) => wasRunning);
    if (inItsPlace.length === 0 || toStart.length === 0) {
      result.push(project);
      continue;
    }
    const held = (await existingContainers(docker, toStart)).map(nameOf).join(" ");
    const others = namesOf(inItsPlace).join(" ");
    context.warn(
      harmless(
        `warning: the undo does not start ${project.name}, because Docker runs ${others} with its name or data; once that has stopped, run docker start ${held}`,
      ),
    );
    const containers = project.containers.map(({ id }) => ({ id, wasRunning: false }));
    result.push({ ...project, containers });
  }
  return result;
}

function stopInFlotilla({ context }: Session, running: readonly Intruder[]): Promise<void> {
  return allSettled(projectsOf(running), (name) => stopProject(context, name));
}

/** Returns the error for a switch that stays unfinished until the user has stopped these intruders. */
function haltError(running: readonly Intruder[], failure: readonly string[] = []): CliError {
  const names = namesOf(running).join(" ");
  const stopped = projectsOf(running).join(", ");
  const effects = [
    `Flotilla has stopped ${stopped}, and the move is unfinished`,
    "both sides may have written to bind mounts; Docker's writes to volumes stay in Docker",
  ];
  return new CliError(`cannot continue: Flotilla has the data, but Docker has started ${names}`, {
    details: [...failure, ...effects],
    hint: `turn off any service or job that starts it, and run docker stop ${names}; then flotilla migrate from-docker continues, and to-docker goes back`,
  });
}

function isRunning({ container }: Intruder): boolean {
  return container.State.Running;
}

function projectsOf(intruders: readonly Intruder[]): string[] {
  return [...new Set(intruders.flatMap(({ projects }) => projects))];
}
