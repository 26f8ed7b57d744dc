/**
 * A rollout cannot revert a service that joins or leaves a pod, because its old unit is destroyed.
 * The program has an extra task for that, which watches the change and runs a `Revert` if it fails.
 */
import type { Program, Revert, Task } from "../plan/program.js";
import type { TaskRecord } from "../records.js";
import { reopenHint } from "../reverts/opened-route.js";
import { wayBackHint } from "../reverts/refuse-revert.js";
import { rolledBack } from "./await-rollout.js";

/**
 * Returns a task's revert if the tasks that it waits for have begun, and not all have succeeded.
 * The answer is final once they have ended.
 */
export function dueRevert({ after, revert }: Task, all: readonly TaskRecord[]): Revert | undefined {
  if (revert === undefined) return undefined;
  const watched = after.flatMap(({ task }) => all[task] ?? []);
  const hasBegun = (watched[0]?.step ?? 0) > 0;
  return hasBegun && watched.some(({ state }) => state !== "done") ? revert : undefined;
}

/** Adds the outcome of their revert to the failed tasks of a program that has ended. */
export function withReverts(project: string, program: Program, all: TaskRecord[]): TaskRecord[] {
  let tasks = all;
  for (const [index, task] of program.tasks.entries()) {
    const revert = dueRevert(task, all);
    const result = all[index];
    if (revert === undefined || result === undefined || result.state === "skipped") continue;

    const outcome = result.failure
      ? `it cannot be rolled back: ${result.failure.message}`
      : rolledBack(revert.hasData);
    const hints = [wayBackHint(project), reopenHint(project)];
    const wayBack = hints.find((hint) => hint === result.failure?.hint);
    const isKept = wayBack !== undefined;
    for (const gate of task.after) {
      const watched = all[gate.task];
      // The message of a reverted update says so already.
      if (watched?.failure === undefined || (watched.state === "reverted" && !result.failure))
        continue;
      // So does that of an update which has kept its new version.
      if (isKept && watched.failure.hint?.endsWith(wayBack)) continue;

      const logs = `flotilla compose -p ${project} logs ${watched.service} shows more`;
      const failure = {
        ...watched.failure,
        message: `${watched.failure.message}; ${outcome}`,
        hint: wayBack ?? logs,
      };
      tasks = tasks.with(gate.task, {
        ...watched,
        state: result.failure ? "failed" : "reverted",
        failure,
      });
    }
  }
  return tasks;
}
