// A rollout prepares its own successors. These are the deployments that stop containers without one.

import { mayHaveFile, servingMachinesOf } from "../../../engine/replacements/requests.js";
import type { NextRun, UpdateOptions } from "../../../engine/replacements/successors.js";
import { isBeingReplaced } from "../../../state/rollouts/replacements.js";
import { fileOf } from "../../../state/units/definitions.js";
import { instancesOf } from "../../../state/units/instances.js";
import { fileFor } from "../plan/names.js";
import type { Step, Task } from "../plan/program.js";
import { inWords, KEPT_RUNNING } from "./await-rollout.js";
import type { Outcome, StepRun } from "./step-run.js";

/** The longest time that a machine may take before an automatic update or a data rollback. */
const UPDATE_PREPARATION_MS = 240_000;

/**
 * Delays the stop of units for an automatic update's checkpoint until their next files are prepared.
 * Returns undefined if they may stop.
 */
export function awaitNextFiles(units: readonly string[], run: StepRun): Outcome | undefined {
  const runs = units.flatMap((unit) => {
    const definition = fileFor(run.files, unit);
    if (definition === undefined) return [];
    return { unit, file: fileOf(definition), from: servingMachinesOf(unit, run) };
  });
  return awaitPrepared(runs, { limitMs: UPDATE_PREPARATION_MS }, run);
}

/**
 * Delays a data step's trial, which precedes the stop of the project, until the images of the units that
 * the task's commit launches are there. Returns undefined if it may go ahead.
 */
export function awaitRestoredUnits(run: StepRun): Outcome | undefined {
  const { view, files, task, reader, project } = run;
  const writes = task.steps.flatMap((step) => (step.type === "data" ? (step.units ?? []) : []));
  const destroyed = writes.flatMap((step) => (step.type === "destroy" ? step.units : []));
  const serving = reader.units(project).flatMap(({ name }) => servingMachinesOf(name, run));
  if (writes.length === 0 || serving.length === 0) return undefined;

  // The whole project stops, so a unit that does not serve now must be able to start too.
  const runs = launchedBy(writes, files).flatMap(({ unit, file }) => {
    // Its preparation would wait for minutes behind the start that is being undone.
    if (isBeingReplaced(view, unit)) return [];
    const isAllowed = (machine: string): boolean => mayHaveFile(machine, unit, run);
    const own = [...(view.states.get(unit)?.keys() ?? [])].filter(isAllowed);
    return { unit, file, from: own.length > 0 ? own : serving.filter(isAllowed).slice(0, 1) };
  });
  return awaitPrepared(runs, { cause: "restore", limitMs: UPDATE_PREPARATION_MS, destroyed }, run);
}

/**
 * Delays a task that destroys a service's units to create others, as when it joins a pod or changes its
 * mode, until those are prepared. Returns undefined if the task may begin.
 */
export function awaitNewUnits(
  tasks: readonly Task[],
  index: number,
  run: StepRun,
): Outcome | undefined {
  const { view, files, task } = run;
  if (task.action !== "replace") return undefined;
  const destroyed = task.steps
    .flatMap((step) => (step.type === "destroy" ? step.units : []))
    .flatMap((name) => (name.includes("@.") ? instancesOf(name, view) : name));
  const from = [...new Set(destroyed.flatMap((unit) => servingMachinesOf(unit, run)))];
  if (from.length === 0) return undefined;

  // If a pod is split, later tasks create its other services.
  const followers = tasks.filter(
    ({ action, after }) => action === "replace" && after.some((gate) => gate.task === index),
  );
  const steps = [task, ...followers].flatMap((each) => each.steps);
  const runs = launchedBy(steps, files).map((next) => ({ ...next, from }));
  return awaitPrepared(runs, { limitMs: task.deadlineMs, destroyed }, run);
}

/** Lists the units that steps launch with a file. A job that counts as completed does not run. */
function launchedBy(steps: readonly Step[], files: StepRun["files"]): Omit<NextRun, "from">[] {
  return steps.flatMap((step) => {
    if (step.type !== "put" || step.desired !== "launched") return [];
    const definition = files[step.file ?? ""];
    if (definition === undefined) return [];
    const file = fileOf(definition);
    const running = step.units.filter((unit) => step.runs?.[unit]?.outcome === undefined);
    return running.map((unit) => ({ unit, file, machine: step.machines?.[unit] }));
  });
}

function awaitPrepared(
  runs: readonly NextRun[],
  options: UpdateOptions,
  run: StepRun,
): Outcome | undefined {
  const preparation = run.effects.prepareUpdate(runs, options);
  if (preparation.type === "ready") return undefined;
  if (preparation.type !== "refused") return { type: "wait" };

  const { unit, machine, reason, cause } = preparation;
  const service = run.task.service || (run.reader.unit(run.project, unit)?.service ?? unit);
  const why = inWords(reason, { cause, unit }, service, run);
  const verb = options.cause === "restore" ? "roll back" : "update";
  const message = `cannot ${verb} ${service}: ${why}; ${KEPT_RUNNING}`;
  return {
    type: "fail",
    failure: { code: "rollout-failed", message, ...(machine && { machine }) },
  };
}
