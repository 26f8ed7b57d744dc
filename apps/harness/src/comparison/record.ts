// Runs a history under Docker. Its observations are the expectations for Flotilla.

import { isDeepStrictEqual } from "node:util";
import { waitFor } from "@flotilla/test-support";
import { containerOf, type History, type Step, type Target, targetsOf } from "./history/history.js";
import { engineAfter } from "./history/moves.js";
import { type Imitation, restartAll } from "./imitations.js";
import { INTENDED } from "./intended.js";
import type { Facts } from "./observe/facts.js";
import { Observer } from "./observe/observer.js";
import type { Outcome, Server } from "./server.js";

/** Docker's result of one step. */
export interface Recorded extends Outcome {
  /** The further commands that ran around the step. */
  readonly imitation: Required<Imitation>;
  readonly containers: Facts;
  readonly answers: Facts;
}

/** A history without the steps that did not apply, and the result of each remaining step. */
export interface Recording {
  readonly history: History;
  readonly results: readonly Recorded[];
}

/** Whether the daemon and /proc agree, and no container is between two states. */
function isAtRest(containers: Facts): boolean {
  return Object.values(containers).every(({ process, starts, ...socket }) => {
    const state = socket["socket state"];
    if (process === undefined) return state === "exited" || state === "created";
    const isLogged = socket["socket log"]?.trim().split("\n").length === starts?.split(" ").length;
    return process === "running" && state === "running" && isLogged;
  });
}

/** Waits until two observations in a row are equal and at rest. */
function settle(observer: Observer): Promise<Facts> {
  let previous: Facts | undefined;
  async function observe(): Promise<Facts> {
    const current = await observer.containers();
    const isStable = isDeepStrictEqual(current, previous);
    previous = current;
    if (isStable && isAtRest(current)) return current;
    throw new Error(`last seen: ${JSON.stringify(current)}`);
  }
  return waitFor("Docker's containers to settle", observe, { intervalMs: 250 });
}

/** Whether all services of a project run, and an `up` has applied its last edit. */
function isDeployed(project: string, { history, results }: Recording): boolean {
  const steps = history.steps.filter((step) => "project" in step && step.project === project);
  const edited = steps.findLastIndex((step) => step.kind === "edit" || step.kind === "write");
  const applied = steps.findLastIndex(
    (step) => step.kind === "compose" && step.command === "up -d" && !step.service,
  );
  const own = targetsOf(history.projects).filter((target) => target.project === project);
  return (
    applied > edited &&
    own.every((target) => results.at(-1)?.containers[containerOf(target)]?.["process"])
  );
}

function isDown(project: string, { history, results }: Recording): boolean {
  const own = targetsOf(history.projects).filter((target) => target.project === project);
  return own.every((target) => results.at(-1)?.containers[containerOf(target)] === undefined);
}

/**
 * Whether a `down` of one service would remove the network of a stopped container. Docker then fails
 * to start that container with "network not found", which is no behaviour to compare with.
 */
function strandsContainer({ project, service }: Target, { history, results }: Recording): boolean {
  const others = targetsOf(history.projects)
    .filter((target) => target.project === project && target.service !== service)
    .map((target) => results.at(-1)?.containers[containerOf(target)])
    .filter((aspects) => aspects !== undefined);
  return others.length > 0 && others.every((aspects) => aspects["process"] === undefined);
}

/** Whether a step is possible now. */
function applies(step: Step, soFar: Recording): boolean {
  switch (step.kind) {
    case "exit":
      return soFar.results.at(-1)?.containers[containerOf(step)]?.["process"] !== undefined;
    case "failed update":
      return isDeployed(step.project, soFar);
    case "compose":
      if (step.command === "down" && step.service)
        return !strandsContainer({ project: step.project, service: step.service }, soFar);
      return step.command !== "create" || isDown(step.project, soFar);
    case "move":
      return step.to !== engineAfter(soFar.history.steps);
    default:
      return true;
  }
}

function imitationOf(step: Step, soFar: Recording): Required<Imitation> {
  const all = INTENDED.flatMap(({ imitate }) => imitate?.(step, soFar) ?? []);
  all.push(restartAll(step, soFar));
  return {
    before: all.flatMap(({ before }) => before ?? []),
    after: all.flatMap(({ after }) => after ?? []),
  };
}

/** Whether a recording was made with the commands that the intended differences now ask for. */
export function isCurrent({ history, results }: Recording): boolean {
  return history.steps.every((step, index) => {
    const soFar = {
      history: { ...history, steps: history.steps.slice(0, index) },
      results: results.slice(0, index),
    };
    return isDeepStrictEqual(results[index]?.imitation, imitationOf(step, soFar));
  });
}

/** Runs the steps that apply on Docker's server, and observes it after each. */
export async function record(server: Server, planned: History): Promise<Recording> {
  const observer = new Observer(server, planned);
  const steps: Step[] = [];
  const history = { ...planned, steps };
  const results: Recorded[] = [];

  for (const step of planned.steps) {
    if (!applies(step, { history, results })) continue;
    const imitation = imitationOf(step, { history, results });
    steps.push(step);

    for (const command of imitation.before) await server.run(command);
    const outcome = await server.perform(history, steps.length - 1);
    for (const command of imitation.after) await server.run(command);

    const containers = await settle(observer);
    results.push({ ...outcome, imitation, containers, answers: await observer.answers() });
    observer.endStep();
  }
  return { history, results };
}
