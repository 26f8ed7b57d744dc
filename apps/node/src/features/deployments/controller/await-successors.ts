// A rollout prepares its own successors. These are the deployments that stop containers without one.

import { servingMachinesOf } from "../../../engine/replacements/requests.js";
import type { NextRun } from "../../../engine/replacements/successors.js";
import { fileOf } from "../../../state/units/definitions.js";
import { instancesOf } from "../../../state/units/instances.js";
import { fileFor } from "../plan/names.js";
import type { Task } from "../plan/program.js";
import { inWords, KEPT_RUNNING } from "./await-rollout.js";
import type { Outcome, StepRun } from "./step-run.js";

/** The longest time that a machine may take before an automatic update. */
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
  return awaitPrepared(runs, [], UPDATE_PREPARATION_MS, run);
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
  const runs = [task, ...followers]
    .flatMap(({ steps }) => steps)
    .flatMap((step): NextRun[] => {
      if (step.type !== "put" || step.desired !== "launched") return [];
      const definition = files[step.file ?? ""];
      if (definition === undefined) return [];
      const file = fileOf(definition);
      return step.units.map((unit) => ({ unit, file, from, machine: step.machines?.[unit] }));
    });
  return awaitPrepared(runs, destroyed, task.deadlineMs, run);
}

function awaitPrepared(
  runs: readonly NextRun[],
  destroyed: readonly string[],
  limitMs: number,
  run: StepRun,
): Outcome | undefined {
  const preparation = run.effects.prepareUpdate(runs, { limitMs, destroyed });
  if (preparation.type === "ready") return undefined;
  if (preparation.type !== "refused") return { type: "wait" };

  const { unit, machine, reason, cause } = preparation;
  const service = run.task.service || (run.reader.unit(run.project, unit)?.service ?? unit);
  const why = inWords(reason, { cause, unit }, service, run);
  const message = `cannot update ${service}: ${why}; ${KEPT_RUNNING}`;
  return {
    type: "fail",
    failure: { code: "rollout-failed", message, ...(machine && { machine }) },
  };
}
