// A container can pass its wait, and then exit and be restarted while the deployment waits for others.
// The cause may be another service's update, so the deployment waits for it again. Its version is not proven.
import { isRestarting } from "../../../state/readiness.js";
import type { Program } from "../plan/program.js";
import type { ProjectReader, ProjectUnit } from "../plan/project-reader.js";
import type { TaskRecord } from "../records.js";

/** Returns the restarts so far of those units that have any. */
export function restartsOf(units: readonly ProjectUnit[]): Record<string, number> {
  const counts = units.map((unit) => [unit.name, countRestarts(unit)] as const);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

/** Returns the units that have exited, to be restarted, since a task found them ready, by that task's index. */
export function findLateRestarts(
  project: string,
  program: Program,
  tasks: readonly TaskRecord[],
  reader: ProjectReader,
): Map<number, ProjectUnit[]> {
  const found = new Map<number, ProjectUnit[]>();
  for (const [index, task] of tasks.entries()) {
    // A checkpoint's tasks, which have no service, wait for the old versions.
    const step = program.tasks[index]?.steps.at(-1);
    if (task.state !== "done" || task.service === "") continue;
    if (step?.type !== "await" || step.until !== "ready") continue;

    const hasRestarted = (unit: ProjectUnit): boolean =>
      countRestarts(unit) > (task.restarts?.[unit.name] ?? 0) ||
      unit.containers.some(({ state }) => isRestarting(state));
    const units = step.units.flatMap((name) => reader.unit(project, name) ?? []);
    const restarted = units.filter(hasRestarted);
    if (restarted.length > 0) found.set(index, restarted);
  }
  return found;
}

function countRestarts({ containers }: ProjectUnit): number {
  return containers.reduce((sum, { state }) => sum + (state?.restarts ?? 0), 0);
}
