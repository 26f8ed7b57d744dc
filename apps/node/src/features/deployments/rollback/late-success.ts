/**
 * A deployment that has failed, timed out or was cancelled may reach its goal later. These
 * functions then mark its revision as successful, so that a rollback can return to it.
 */

import { isOneOf } from "@flotilla/internal";
import type { FeatureContext } from "../../feature.js";
import type { Projects } from "../../projects/index.js";
import {
  changedServices,
  deployedGroups,
  type UnitGroup,
  versionOf,
} from "../../projects/index.js";
import type { Program } from "../plan/program.js";
import { hasStatus, type ProjectState } from "../plan/project-state.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { isChange, servicesOfTasks } from "../queue/open-failures.js";

interface Source
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {
  readonly deployments: DeploymentLog;
}

/**
 * Runs after a successful `up`. Marks the newest revision as successful if it is still deployed,
 * and that `up` has found all of its changed services ready.
 */
export async function confirmRevision(
  project: string,
  { tasks }: Program,
  options: Source,
): Promise<void> {
  const last = (await options.revisions.stored(project)).at(-1);
  if (last?.outcome === undefined) return;

  const isReady = (service: string): boolean =>
    tasks.some(
      (task) =>
        task.service === service &&
        task.steps.some((step) => step.type === "await" && step.until === "ready"),
    );
  const changed = last.groups.filter(({ service }) => last.changed.includes(service));
  const isSame = changedServices(deployedGroups(project, options), last.groups).length === 0;
  if (isSame && changed.every(({ service }) => isReady(service))) {
    await options.revisions.markSuccessful(project, last);
  }
}

/**
 * Runs before an `up` replaces the newest revision. Marks that revision as successful if all the
 * files of its deployment are in place by now, and its changed services are up. Returns the
 * services whose failure is thereby over.
 */
export async function markRevisionSuccessful(
  { project, units }: ProjectState,
  options: Source,
): Promise<string[]> {
  const { revisions, deployments } = options;
  const last = (await revisions.confirm(project)).at(-1);
  if (last?.outcome === undefined) return [];
  const origin = deployments.list(project).find(({ record }) => record.revision === last.revision);
  const program = origin && (await deployments.program(origin));
  if (program === undefined) return [];
  // The containers that are up may still be those that its rollout is about to replace.
  if (last.unconfirmed?.some((service) => last.changed.includes(service))) return [];

  const deployed = deployedGroups(project, options);
  const hasFiles = hasAllFiles(deployed, program) && hasAllFiles(last.groups, program);

  const isScheduled = (service: string): boolean =>
    units.some((unit) => unit.service === service && unit.role === "timer");
  // The other services say nothing about this revision.
  const isUp = units
    .filter(({ service }) => last.changed.includes(service))
    .filter(({ role, service }) => role === "container" && !isScheduled(service))
    .every((unit) => hasStatus(unit, "healthy", "running", "completed", "exited"));
  if (!hasFiles || !isUp) return [];
  await revisions.markSuccessful(project, last);

  // The open failures may be those of a later `up`, which has reverted to this revision.
  const lastFailedUp = deployments
    .list(project)
    .findLast(
      ({ record }) => record.action === "up" && isOneOf(record.phase, ["failed", "cancelled"]),
    );
  return lastFailedUp?.id === origin?.id ? servicesOfTasks(program.tasks.filter(isChange)) : [];
}

function hasAllFiles(groups: readonly UnitGroup[], { files }: Program): boolean {
  const versions = new Map(groups.map(({ name, content }) => [name, versionOf(content)]));
  return Object.entries(files).every(
    ([name, content]) => versions.get(name) === versionOf(content),
  );
}
