// A container can pass its wait, and then be restarted or lose its machine while the deployment
// waits for others. It may well recover, so the deployment waits for it again.
import { isOneOf } from "@flotilla/internal";
import { isRecovering, keepsCrashing } from "../../../state/readiness.js";
import type { Program } from "../plan/program.js";
import type { Container, ProjectReader } from "../plan/project-reader.js";
import type { TaskRecord } from "../records.js";

/** Returns the indexes of the tasks with a container that must start again since it was ready. */
export function findLateRestarts(
  project: string,
  program: Program,
  tasks: readonly TaskRecord[],
  reader: ProjectReader,
): number[] {
  const found: number[] = [];
  for (const [index, task] of tasks.entries()) {
    // A checkpoint's tasks, which have no service, wait for the old versions.
    const step = program.tasks[index]?.steps.at(-1);
    if (task.state !== "done" || task.service === "") continue;
    if (step?.type !== "await" || step.until !== "ready") continue;

    const units = step.units.flatMap((name) => reader.unit(project, name) ?? []);
    if (units.some(({ containers }) => containers.some(mustStartAgain))) found.push(index);
  }
  return found;
}

function mustStartAgain({ status, state }: Container): boolean {
  return isOneOf(status, ["unplaced", "pending"]) || isRecovering(state) || keepsCrashing(state);
}
