// Adds a move to Flotilla, and the way back, to a history.
import { Dice } from "../../process/dice.js";
import type { Engine, History, Step } from "./history.js";

/** Returns the history with a move before a random step, and the way back after a later one. */
export function withMoves(history: History, seed: number): History {
  const { steps } = history;
  const projects = Object.keys(history.projects);
  const inEach = (command: string): Step[] =>
    projects.map((project) => ({ kind: "compose", project, command }));
  // The manual asks for `create` in a project that is down. The step is dropped for the others.
  const moveTo = (engine: Engine): Step[] => [...inEach("create"), { kind: "move", to: engine }];

  // The first steps start the projects. Of two draws, the earlier or later one gives a longer stay.
  const dice = new Dice(seed).fork();
  const indexes = [...steps.keys()].slice(projects.length);
  const first = Math.min(dice.pick(indexes)!, dice.pick(indexes)!);
  const later = indexes.filter((index) => index >= first);
  const last = Math.max(dice.pick(later)!, dice.pick(later)!);

  return {
    ...history,
    steps: [
      ...steps.slice(0, first),
      ...moveTo("Flotilla"),
      ...steps.slice(first, last + 1),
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
