// A container can pass its wait, and then exit and be restarted while the deployment waits for others.
// That fails nothing, because the cause may be another service's update. But its version is not proven.

import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Program } from "../plan/program.js";
import type { ProjectReader, ProjectUnit } from "../plan/project-reader.js";
import { deploysNewVersion } from "../plan/service-change.js";
import type { TaskRecord } from "../records.js";

/** Returns the restarts so far of those units that have any. */
export function restartsOf(units: readonly ProjectUnit[]): Record<string, number> {
  const counts = units.map((unit) => [unit.name, countRestarts(unit)] as const);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

/** Returns the units with a new version that have exited, to be restarted, since their task found them ready. */
export function findLateRestarts(
  project: string,
  program: Program,
  tasks: readonly TaskRecord[],
  reader: ProjectReader,
): ProjectUnit[] {
  return tasks.flatMap((task, index) => {
    const step = program.tasks[index]?.steps.at(-1);
    if (task.state !== "done" || !deploysNewVersion(task)) return [];
    if (step?.type !== "await" || step.until !== "ready") return [];

    const hasRestarted = (unit: ProjectUnit): boolean =>
      countRestarts(unit) > (task.restarts?.[unit.name] ?? 0) ||
      unit.containers.some(({ status }) => status === "restarting");
    return step.units.flatMap((name) => reader.unit(project, name) ?? []).filter(hasRestarted);
  });
}

/** Returns one warning for each service of these units. */
export function lateRestartWarnings(project: string, units: readonly ProjectUnit[]): Warning[] {
  const services = new Set(units.map(({ service }) => service));
  return [...services].map((service) =>
    harmless(
      `warning: ${service} has exited since it started, and may keep crashing; see flotilla compose -p ${project} logs ${service}`,
    ),
  );
}

function countRestarts({ containers }: ProjectUnit): number {
  return containers.reduce((sum, { state }) => sum + (state?.restarts ?? 0), 0);
}
