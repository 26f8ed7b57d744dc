// Runs a recorded history under Flotilla, and compares each step's result with Docker's.
import { setTimeout as sleep } from "node:timers/promises";
import { type History, projectsAfter } from "./history/history.js";
import { INTENDED } from "./intended.js";
import { type Difference, differencesOf, type Facts } from "./observe/facts.js";
import { Observer } from "./observe/observer.js";
import { isBusy } from "./observe/processes.js";
import type { Recorded, Recording } from "./record.js";
import type { Outcome, Server } from "./server.js";
import { sinceMove } from "./since-move.js";

/** A container that must stay stopped gets this long to start. A later start shows in the next step. */
const QUIET_MS = 1_000;
const POLL_MS = 1_500;
const SAMPLE_MS = 500;
/** Bounds the wait for a machine that is never idle. */
const SLOWDOWN_MAX = 20;
/** After a difference in one of these aspects, the other differences are only its consequences. */
const DIVERGING = ["process", "container", "starts", "variables"];

/** A difference that is not intended. */
export interface Finding extends Difference {
  /** The number of steps that led to it. */
  readonly steps: number;
  /** The output of the last step on both sides. */
  readonly output: string;
}

/** Options of a replay. */
export interface ReplayOptions {
  /** How long Flotilla may be idle before it reaches Docker's state. */
  readonly settleMs: number;
  /** Selects the aspects to compare. Those that make the sides diverge are always compared. */
  readonly aspects: RegExp;
}

/** Waits until the machine has been idle for this long in all, so that a busy host causes no difference. */
async function idleFor({ machine }: Server, idleMs: number): Promise<void> {
  const deadline = performance.now() + idleMs * SLOWDOWN_MAX;
  for (let left = idleMs; left > 0 && performance.now() < deadline;) {
    await sleep(SAMPLE_MS);
    if (!isBusy(machine)) left -= SAMPLE_MS;
  }
}

/** Polls until there is no difference. Returns those that outlast `idleMs` of idle time. */
async function lasting(
  server: Server,
  compare: () => Promise<Difference[]>,
  idleMs: number,
): Promise<Difference[]> {
  for (let waited = 0; waited < idleMs; waited += POLL_MS) {
    // A container can vanish during an observation. The last attempt reports an error that lasts.
    const differences = await compare().catch(() => undefined);
    if (differences?.length === 0) return [];
    await idleFor(server, POLL_MS);
  }
  return compare();
}

/** Carries out a step. Until a move and after the way back, Docker runs the imitations here too. */
async function perform(
  server: Server,
  history: History,
  index: number,
  { imitation }: Recorded,
): Promise<Outcome> {
  const imitates = server.engine === "Docker" && history.steps[index]!.kind !== "move";
  for (const command of imitates ? imitation.before : []) await server.run(command);
  const outcome = await server.perform(history, index);
  for (const command of imitates ? imitation.after : []) await server.run(command);
  return outcome;
}

/** Returns the comparable part of the last observation. There is one for each step so far. */
function comparable({ steps }: History, observations: readonly Facts[]): Facts {
  const move = steps.slice(0, observations.length).findLastIndex(({ kind }) => kind === "move");
  return move < 0 ? observations.at(-1)! : sinceMove(observations.slice(move));
}

/** Returns the first unintended difference in each aspect. It stops once the two sides have diverged. */
export async function replay(
  server: Server,
  { history, results }: Recording,
  { settleMs, aspects }: ReplayOptions,
): Promise<Finding[]> {
  const observer = new Observer(server, history);
  const findings: Finding[] = [];
  const isWanted = ({ aspect }: Difference): boolean =>
    (DIVERGING.includes(aspect) || aspects.test(aspect)) &&
    !findings.some((found) => found.aspect === aspect);
  const recorded = results.map(({ containers }) => containers);
  const observed: Facts[] = [];
  let printed = "";

  for (const [index, docker] of results.entries()) {
    const flotilla = await perform(server, history, index, docker);
    printed += flotilla.output;
    const context = {
      step: history.steps[index]!,
      projects: projectsAfter(history, index),
      output: flotilla.output,
      printed,
      recording: { history, results: results.slice(0, index + 1) },
    };
    const intended = server.engine === "Flotilla" ? INTENDED : [];
    const isUnlisted = (difference: Difference): boolean =>
      isWanted(difference) && !intended.some(({ explains }) => explains?.(difference, context));
    const output = `Docker printed:\n${docker.output}Flotilla printed:\n${flotilla.output}`;
    const report = (difference: Difference): void => {
      if (isUnlisted(difference)) findings.push({ ...difference, steps: index + 1, output });
    };

    differencesOf(
      { command: { status: docker.status } },
      { command: { status: flotilla.status } },
    ).forEach(report);

    if (context.step.kind === "move" && flotilla.status === "failure") break;

    await sleep(QUIET_MS);
    const expected = comparable(history, recorded.slice(0, index + 1));
    const compareContainers = async (): Promise<Difference[]> => {
      observed[index] = await observer.containers();
      return differencesOf(expected, comparable(history, observed)).filter(isUnlisted);
    };
    const containers = await lasting(server, compareContainers, settleMs);
    const divergence = containers.find(({ aspect }) => DIVERGING.includes(aspect));
    if (divergence) {
      report(divergence);
      break;
    }
    containers.forEach(report);
    // A project that has stayed behind would get the other engine's commands.
    if (context.step.kind === "move" && containers.length > 0) break;

    const answers = await lasting(
      server,
      async () => differencesOf(docker.answers, await observer.answers()).filter(isUnlisted),
      settleMs,
    );
    answers.forEach(report);
    observer.endStep();
  }
  return findings;
}
