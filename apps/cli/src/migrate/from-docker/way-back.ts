import { CliError } from "../../errors.js";
import { noRoomError, planSpace } from "../data/index.js";
import { existingContainers } from "../docker/lifecycle.js";
import { rivalError } from "../docker/network-owners.js";
import { readPresent } from "../docker/networks.js";
import { findStartProblems, type Start, type StartProblem } from "../docker/start-problems.js";
import { type Arrival, hasReached } from "../journal/records.js";
import type { Sides } from "../sides.js";

/** Throws if an undo would stop the projects in Flotilla, and then fail. It changes nothing. */
export async function requireWayBack(
  sides: Sides,
  move: Arrival,
  failure: readonly string[] = [],
): Promise<void> {
  await requireRoomToUndo(sides, move, failure);
  await requireNoRival(sides, move, failure);
  await requireStartable(sides, move, failure);
}

/** Throws if an undo would stop Flotilla's containers, and then lack the space to give Docker their data. */
export async function requireRoomToUndo(
  sides: Sides,
  move: Arrival,
  failure: readonly string[] = [],
): Promise<void> {
  const copied = move.volumes.filter(({ link }) => link === undefined);
  if (!hasReached(move, "start") || copied.length === 0) return;

  // If an engine does not answer, the undo reports that.
  const space = await planSpace(sides, "to-docker", copied, []).catch(() => undefined);
  if (space === undefined || space.fits) return;
  throw new CliError("cannot undo the move, so the projects stay in Flotilla, unverified", {
    code: "no-space",
    details: [...failure, noRoomError(space).message],
    hint: "free some space; then flotilla migrate to-docker goes back, and from-docker verifies again",
  });
}

/** Throws if an undo would stop the projects, and then find that Docker cannot restore their networks. */
async function requireNoRival(
  { docker }: Sides,
  { networks, projects }: Arrival,
  failure: readonly string[] = [],
): Promise<void> {
  // If Docker does not answer, the undo reports that.
  const present = await readPresent(docker, projects).catch(() => undefined);
  const rival = present && rivalError(networks, networks, present);
  if (rival === undefined) return;
  throw new CliError(`cannot undo the move, and services may be down: ${rival.message}`, {
    details: failure,
    hint: `${rival.hint}; then flotilla migrate to-docker goes back, and from-docker continues`,
  });
}

/** Throws if Docker could not start a container. Before Flotilla runs any, even a partial undo is the better outcome. */
async function requireStartable(
  sides: Sides,
  move: Arrival,
  failure: readonly string[],
): Promise<void> {
  if (!hasReached(move, "start")) return;

  // If an engine does not answer, the undo reports that.
  const problems = await findUndoProblems(sides, move).catch(() => []);
  if (problems.length === 0) return;
  throw new CliError("cannot undo the move, so the projects stay in Flotilla, unverified", {
    details: [...failure, ...problems.map(({ text }) => `in Docker, ${text}`)],
    hint: "fix that; then flotilla migrate to-docker goes back, and from-docker verifies again",
  });
}

async function findUndoProblems(
  sides: Sides,
  { projects, networks }: Arrival,
): Promise<StartProblem[]> {
  const starts: Start[] = [];
  for (const { name, containers } of projects) {
    const ran = containers.filter(({ wasRunning }) => wasRunning);
    const existing = await existingContainers(sides.docker, ran);
    starts.push(...existing.map((container) => ({ project: name, container })));
  }
  const names = projects.map(({ name }) => name);
  const restored = networks.map(({ network }) => network);
  return findStartProblems(sides, starts, names, restored);
}
