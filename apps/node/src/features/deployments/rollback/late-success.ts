import type { FeatureContext } from "../../feature.js";
import type { Projects } from "../../projects/index.js";
import { changedServices, deployedGroups, versionOf } from "../../projects/index.js";
import type { Program } from "../plan/program.js";
import { hasStatus, type ProjectState } from "../plan/project-state.js";
import type { DeploymentLog } from "../queue/deployment-log.js";

interface Source
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {
  readonly deployments: DeploymentLog;
}

/** An `up` that has succeeded removes the mark of the failed or cancelled revision that it completes. */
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
 * A deployment that timed out or was cancelled may have reached its goal later. Its revision then loses
 * the mark, so that a rollback from the next one returns to it.
 */
export async function markRevisionSuccessful(
  { project, units }: ProjectState,
  options: Source,
): Promise<void> {
  const { revisions, deployments } = options;
  const last = (await revisions.confirm(project)).at(-1);
  const origin = deployments.list(project).find(({ record }) => record.revision === last?.revision);
  const program = last?.outcome && origin && (await deployments.program(origin));
  if (!last || !program) return;
  // The containers that are up may still be those that its rollout is about to replace.
  if (last.unconfirmed?.some((service) => last.changed.includes(service))) return;
  const deployed = deployedGroups(project, options);
  const hasFiles = Object.entries(program.files).every(([name, content]) =>
    [deployed, last.groups].every((groups) =>
      groups.some((one) => one.name === name && versionOf(one.content) === versionOf(content)),
    ),
  );
  const isScheduled = (service: string): boolean =>
    units.some((one) => one.service === service && one.role === "timer");
  // The other services say nothing about this revision.
  const isUp = units
    .filter(({ service }) => last.changed.includes(service))
    .filter(({ role, service }) => role === "container" && !isScheduled(service))
    .every((unit) => hasStatus(unit, "healthy", "running", "completed", "exited"));
  if (hasFiles && isUp) await revisions.markSuccessful(project, last);
}
