import type { Program, Revert, Task } from "../plan/program.js";
import type { TaskRecord } from "../records.js";
import { rolledBack } from "./run-step.js";

/** Returns a task's revert if that is due. The answer is final once the task's gates are open. */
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
    for (const gate of task.after) {
      const own = all[gate.task];
      // The message of a reverted update says so already.
      if (own?.failure === undefined || (own.state === "reverted" && !result.failure)) continue;
      const failure = {
        ...own.failure,
        message: `${own.failure.message}; ${outcome}`,
        hint: `flotilla compose -p ${project} logs ${own.service} shows more`,
      };
      tasks = tasks.with(gate.task, {
        ...own,
        state: result.failure ? "failed" : "reverted",
        failure,
      });
    }
  }
  return tasks;
}
