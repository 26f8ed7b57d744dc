/** The rules by which the tasks of a deployment change their state. They are pure functions. */

import type { DeploymentFailure } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { Task } from "../plan/program.js";
import type { TaskRecord } from "../records.js";
import type { Outcome } from "./step-run.js";

/** Tells whether a task has succeeded, failed or been skipped. */
export function hasEnded({ state }: TaskRecord): boolean {
  return state !== "waiting" && state !== "applying";
}

/** Decides whether a task may proceed, given the progress of all tasks. */
export function gateOf(
  { after, unless = [] }: Task,
  all: readonly TaskRecord[],
): "open" | "closed" | "skip" {
  const hasFailed = (index: number): boolean =>
    isOneOf(all[index]!.state, ["failed", "reverted", "skipped"]);
  if (unless.some(hasFailed) || after.some(({ task, required }) => required && hasFailed(task))) {
    return "skip";
  }
  return after.every(({ task }) => hasEnded(all[task]!)) ? "open" : "closed";
}

/**
 * Fails the tasks that wait for crashing containers, so that a later command can begin. Nothing changes while
 * another task is in progress, because a program may crash only until its database is up.
 */
export function afterGivingWay(
  tasks: TaskRecord[],
  crashing: ReadonlyMap<number, DeploymentFailure>,
): TaskRecord[] {
  if (tasks.some(({ state }, index) => state === "applying" && !crashing.has(index))) return tasks;
  return tasks.map((task, index) => {
    const failure = crashing.get(index);
    return failure ? { ...task, state: "failed", failure } : task;
  });
}

/** Returns a task's record after a step's outcome. It is the same object if nothing has changed. */
export function afterOutcome(record: TaskRecord, { steps }: Task, outcome: Outcome): TaskRecord {
  if (outcome.type === "wait")
    return record.state === "applying" ? record : { ...record, state: "applying" };
  if (outcome.type === "fail") {
    return {
      ...record,
      state: outcome.isReverted ? "reverted" : "failed",
      failure: outcome.failure,
      ...(outcome.notExecuted && { notExecuted: true }),
    };
  }
  const step = record.step + (outcome.skips ? 2 : 1);
  return { ...record, step, state: step >= steps.length ? "done" : "applying" };
}
