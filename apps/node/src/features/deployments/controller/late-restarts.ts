// A container can pass its wait, and then be restarted or lose its machine while the deployment
// waits for others. It may well recover, so the deployment waits for it again.
import { isOneOf } from "@flotilla/internal";
import { isRestarting } from "../../../state/readiness.js";
import type { Program } from "../plan/program.js";
import type { ProjectReader, ProjectUnit } from "../plan/project-reader.js";
import type { TaskRecord } from "../records.js";

/** Returns the restarts so far of those units that have any. */
export function restartsOf(units: readonly ProjectUnit[]): Record<string, number> {
  const counts = units.map((unit) => [unit.name, countRestarts(unit)] as const);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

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

    const hasRestarted = (unit: ProjectUnit): boolean =>
      countRestarts(unit) > (task.restarts?.[unit.name] ?? 0) ||
      unit.containers.some(({ state }) => isRestarting(state));
    const units = step.units.flatMap((name) => reader.unit(project, name) ?? []);
    if (units.some((unit) => hasRestarted(unit) || hasLeftMachine(unit))) found.push(index);
  }
  return found;
}

function hasLeftMachine({ containers }: ProjectUnit): boolean {
  return containers.some(({ status }) => isOneOf(status, ["unplaced", "pending"]));
}

function countRestarts({ containers }: ProjectUnit): number {
  return containers.reduce((sum, { state }) => sum + (state?.restarts ?? 0), 0);
}
