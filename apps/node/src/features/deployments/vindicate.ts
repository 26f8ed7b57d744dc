import { deployedGroups, versionOf } from "../projects/index.js";
import type { DeployerOptions } from "./deployer.js";
import { hasStatus, type ProjectState } from "./plan/project-state.js";

/**
 * A deployment that timed out or was cancelled may have reached its goal later. Its revision then loses
 * the mark, so that a rollback from the next one returns to it.
 */
export async function vindicateRevision(
  { project, units }: ProjectState,
  options: DeployerOptions,
): Promise<void> {
  const { revisions, deployments } = options;
  const last = (await revisions.stored(project)).at(-1);
  const origin = deployments.list(project).find(({ record }) => record.revision === last?.revision);
  const program = last?.outcome && origin && (await deployments.program(origin));
  if (!last || !program) return;
  const deployed = deployedGroups(project, options);
  const hasFiles = Object.entries(program.files).every(([name, content]) =>
    [deployed, last.groups].every((groups) =>
      groups.some((one) => one.name === name && versionOf(one.content) === versionOf(content)),
    ),
  );
  const isScheduled = (service: string): boolean =>
    units.some((one) => one.service === service && one.role === "timer");
  const isUp = units
    .filter(({ role, service }) => role === "container" && !isScheduled(service))
    .every((unit) => hasStatus(unit, "healthy", "running", "completed"));
  if (hasFiles && isUp) await revisions.vindicate(project, last);
}
