// Runs a recorded history under Flotilla, and compares each step's result with Docker's.
import { setTimeout as sleep } from "node:timers/promises";
import { projectsAfter } from "./history/history.js";
import { INTENDED } from "./intended.js";
import { type Difference, differencesOf } from "./observe/facts.js";
import { Observer } from "./observe/observer.js";
import type { Recording } from "./record.js";
import type { Server } from "./server.js";

/** A container that must stay stopped gets this long to start. A later start shows in the next step. */
const QUIET_MS = 1_000;
const FIRST_POLL_MS = 250;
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
  /** How long Flotilla may take to reach Docker's state. */
  readonly settleMs: number;
  /** Selects the aspects to compare. Those that make the sides diverge are always compared. */
  readonly aspects: RegExp;
}

/** Polls with backoff until there is no difference. Returns those that remain at the time limit. */
async function lasting(
  compare: () => Promise<Difference[]>,
  limitMs: number,
): Promise<Difference[]> {
  const deadline = performance.now() + limitMs;
  for (let delay = FIRST_POLL_MS; performance.now() < deadline; delay *= 1.5) {
    // A container can vanish during an observation. The last attempt reports an error that lasts.
    const differences = await compare().catch(() => undefined);
    if (differences?.length === 0) return [];
    await sleep(Math.max(0, Math.min(delay, deadline - performance.now())));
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
      async () => differencesOf(docker.answers, await observer.answers()).filter(isUnlisted),
      settleMs,
    );
    answers.forEach(report);
    observer.endStep();
  }
  return findings;
}
