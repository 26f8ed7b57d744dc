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

/** Marks the failed tasks of an ended program whose services have their old units again. */
export function withReverts(project: string, program: Program, all: TaskRecord[]): TaskRecord[] {
  let tasks = all;
  for (const [index, task] of program.tasks.entries()) {
    const revert = dueRevert(task, all);
    if (revert === undefined || all[index]?.state !== "done") continue;
    for (const gate of task.after) {
      const own = all[gate.task];
      if (own?.failure === undefined || own.state === "reverted") continue;
      const failure = {
        ...own.failure,
        message: `${own.failure.message}; ${rolledBack(revert.hasData)}`,
        hint: `flotilla compose -p ${project} logs ${own.service} shows more`,
      };
      tasks = tasks.with(gate.task, { ...own, state: "reverted", failure });
    }
  }
  return tasks;
}
