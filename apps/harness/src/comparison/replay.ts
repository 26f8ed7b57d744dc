// Runs a recorded history under Flotilla, and compares each step's result with Docker's.
import { setTimeout as sleep } from "node:timers/promises";
import { projectsAfter } from "./history/history.js";
import { INTENDED } from "./intended.js";
import { type Difference, differencesOf } from "./observe/facts.js";
import { Observer } from "./observe/observer.js";
import { isBusy } from "./observe/processes.js";
import type { Recording } from "./record.js";
import type { Server } from "./server.js";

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
  for (let left = idleMs; left > 0 && performance.now() < deadline; ) {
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
  let printed = "";

  for (const [index, docker] of results.entries()) {
    const flotilla = await server.perform(history, index);
    printed += flotilla.output;
    const context = {
      step: history.steps[index]!,
      projects: projectsAfter(history, index),
      output: flotilla.output,
      printed,
    };
    const isUnlisted = (difference: Difference): boolean =>
      isWanted(difference) && !INTENDED.some(({ explains }) => explains?.(difference, context));
    const output = `Docker printed:\n${docker.output}Flotilla printed:\n${flotilla.output}`;
    const report = (difference: Difference): void => {
      if (isUnlisted(difference)) findings.push({ ...difference, steps: index + 1, output });
    };

    differencesOf(
      { command: { status: docker.status } },
      { command: { status: flotilla.status } },
    ).forEach(report);

    await sleep(QUIET_MS);
    const containers = await lasting(
      server,
      async () => differencesOf(docker.containers, await observer.containers()).filter(isUnlisted),
      settleMs,
    );
    const divergence = containers.find(({ aspect }) => DIVERGING.includes(aspect));
    if (divergence) {
      report(divergence);
      break;
    }
    containers.forEach(report);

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
