// Adds a move to Flotilla, and the way back, to a history.
import { Dice } from "../../process/dice.js";
import type { Engine, History, Step } from "./history.js";

/** Whether a project's file has an edit that no later `up` has applied. */
function hasPendingEdit(project: string, steps: readonly Step[]): boolean {
  const applies = (step: Step, service: string): boolean =>
    step.kind === "compose" &&
    step.project === project &&
    (step.service ?? service) === service &&
    /^up(?!.*--no-recreate)/.test(step.command);
  return steps.some(
    (edit, index) =>
      edit.kind === "edit" &&
      edit.project === project &&
      !steps.slice(index).some((step) => applies(step, edit.service)),
  );
}

/** Whether these steps may have replaced or removed one of a project's containers. */
function isRedeployed(project: string, steps: readonly Step[]): boolean {
  return steps.some(
    (step) =>
      step.kind === "compose" && step.project === project && /^(up|rm|down)/.test(step.command),
  );
}

/** Returns the history with a move before a random step, and the way back after a later one. */
export function withMoves(history: History, seed: number): History {
  const { steps } = history;
  const projects = Object.keys(history.projects);
  const inEach = (command: string, chosen = projects): Step[] =>
    chosen.map((project) => ({ kind: "compose", project, command }));
  // The manual asks for `create` in a project that is down. The step is dropped for the others.
  const moveTo = (engine: Engine): Step[] => [...inEach("create"), { kind: "move", to: engine }];

  // The first steps start the projects. Of two draws, the earlier or later one gives a longer stay.
  const dice = new Dice(seed).fork();
  const indexes = [...steps.keys()].slice(projects.length);
  const first = Math.min(dice.pick(indexes)!, dice.pick(indexes)!);
  const later = indexes.filter((index) => index >= first);
  const last = Math.max(dice.pick(later)!, dice.pick(later)!);
  const stay = steps.slice(first, last + 1);

  // The way back refuses such a project, and asks for an `up`.
  const unapplied = projects.filter(
    (project) => isRedeployed(project, stay) && hasPendingEdit(project, steps.slice(0, last + 1)),
  );

  return {
    ...history,
    steps: [
      ...steps.slice(0, first),
      ...moveTo("Flotilla"),
      ...stay,
      ...inEach("up -d", unapplied),
      ...moveTo("Docker"),
      ...steps.slice(last + 1),
      // This shows whether Compose takes the returned containers for its own.
      ...inEach("up -d"),
    ],
  };
}

/** Returns the engine that has the projects after these steps, on a server that begins with Docker. */
export function engineAfter(steps: readonly Step[]): Engine {
  return steps.findLast((step) => step.kind === "move")?.to ?? "Docker";
}
