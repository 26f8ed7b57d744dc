import type { DeploymentFailure, ProjectRevision, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import { keptFileWarnings } from "../../data/index.js";
import type { Projects } from "../../projects/index.js";
import { refusalsOf } from "../api/refusals.js";
import type { Program } from "../plan/program.js";
import type { ProjectReader } from "../plan/project-reader.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import { confirmRevision } from "../rollback/late-success.js";
import { workingGroups } from "../rollback/working-groups.js";
import { publishTags } from "../update/publish-tags.js";
import { failureSince } from "./await-containers.js";
import { concludeDeclaration } from "./declarations.js";
import { findFailedStarts, withdrawOp, withPortHints } from "./failed-starts.js";
import { findLateRestarts } from "./late-restarts.js";
import type { DeploymentControllerOptions } from "./options.js";
import { ProgressWriter } from "./progress-writer.js";
import { withReverts } from "./reverts.js";
import { findUndone } from "./undone.js";
import { versionsAfter } from "./versions.js";

/** The tasks of a deployment, once all have ended. */
export interface EndedTasks {
  readonly endedTasks: TaskRecord[];
  /** The failures of containers that have crashed since their task found them ready, by its index. */
  readonly lateFailures: ReadonlyMap<number, DeploymentFailure>;
}

/**
 * Ends a deployment whose tasks have all ended: stores the project's declaration, then its revision,
 * and last the deployment's outcome. If that is interrupted, the next pass repeats all of it.
 */
export async function finishDeployment(
  stored: StoredDeployment,
  program: Program,
  { endedTasks, lateFailures }: EndedTasks,
  leadership: number,
  options: DeploymentControllerOptions,
): Promise<void> {
  const { revisions, sources, reader, log } = options;
  const { project, id, record } = stored;
  const { action } = record;
  const deploysFiles = action === "up" || action === "rollback";

  let tasks = withReverts(project, program, endedTasks);
  if (deploysFiles) tasks = withLateFailures(project, program, tasks, lateFailures, reader);
  const failedStarts = findFailedStarts(stored, tasks, options);
  tasks = withPortHints(tasks, failedStarts);
  const failure = tasks.find((task) => task.failure)?.failure;
  const outcome: ProjectRevision["outcome"] =
    failure && (failure.code === "cancelled" ? "cancelled" : "failed");
  const phase = outcome ?? "done";

  // The revision keeps the declaration, so that comes first.
  const isConcluded = await concludeDeclaration(stored, phase === "done", leadership, options);
  if (!isConcluded) return;
  const endedAt = Date.now();
  const refusals = refusalsOf({ ...record, tasks, endedAt }, endedAt);
  const result = { ...(outcome && { outcome }), ...(refusals.length > 0 && { refusals }) };
  const warnings = await recordRevision(stored, tasks, result, revisions);
  warnings.push(...keptFileWarnings(options.view, `${project}/${id}`));
  if (deploysFiles) {
    if (record.revision === undefined) await revisions.restate(project);
    await sources.prune(project, stored.modRevision);
  }

  // Note the versions that work, so that a rollback can return to them.
  const restarted = [...findLateRestarts(project, program, tasks, reader).values()].flat();
  const ready = readyContainers(program, tasks).filter(
    (name) => !restarted.some((unit) => unit.name === name),
  );
  const working = workingGroups(project, options, Date.now(), ready);
  await revisions.confirm(project, working);
  if (action === "up" && phase === "done") await confirmRevision(project, program, options);

  if (phase === "done") {
    const tagWarnings = await publishTags(project, record.updates ?? [], options);
    warnings.push(...tagWarnings);
  }

  // The new revision has pushed out the oldest. Other actions leave no file unused.
  const freesFiles = deploysFiles || action === "down" || action === "rm";
  if (freesFiles && phase === "done") await options.sweep.afterSuccess(stored);

  const change: Partial<DeploymentRecord> = {
    tasks,
    phase,
    endedAt,
    warnings: [...record.warnings, ...warnings],
    ...(phase === "done" && findUndone(stored, program, options)),
  };
  if (failure !== undefined && phase === "failed") {
    change.failure = failure;
    if (record.revision !== undefined) {
      change.versions = versionsAfter(program, reader.units(project));
    }
  }

  // The images that a cancelled deployment has built must not reach the next one.
  const writer = new ProgressWriter(options, leadership);
  const writes = failedStarts.map((unit) => [withdrawOp(unit, stored, options)]);
  const written =
    phase === "cancelled"
      ? await writer.write(stored, change, { writes })
      : await writer.writeWithImages(stored, change, { writes });
  if (written) log.info({ project, id, action, phase, code: failure?.code }, "deployment ended");
}

/** If no task has failed, fails those whose container was ready and has failed since. */
function withLateFailures(
  project: string,
  program: Program,
  tasks: TaskRecord[],
  known: EndedTasks["lateFailures"],
  reader: ProjectReader,
): TaskRecord[] {
  if (tasks.some(({ failure }) => failure)) return tasks;
  return tasks.map((task, index) => {
    const lastStep = program.tasks[index]?.steps.at(-1);
    const failure = known.get(index) ?? failureSince(lastStep, { project, reader });
    return failure ? { ...task, state: "failed", failure } : task;
  });
}

/** Records the deployment's revision, if it makes one. Returns a warning if that is too large. */
async function recordRevision(
  { project, record }: StoredDeployment,
  [firstTask]: readonly TaskRecord[],
  facts: Pick<ProjectRevision, "outcome" | "refusals">,
  revisions: Projects["revisions"],
): Promise<Warning[]> {
  if (record.revision === undefined) return [];
  const withData = !!record.restores && firstTask?.role === "data" && firstTask.state === "done";
  const result = { ...facts, ...(withData && { withData }) };
  try {
    await revisions.end(project, record.author, record.restores, result);
    return [];
  } catch (error) {
    if (!NodeError.is(error) || error.code !== "bad-request") throw error;
    return [harmless(`warning: cannot record the revision: ${error.message}`)];
  }
}

/**
 * Returns the containers that the services' tasks have found ready. A checkpoint's tasks, which
 * have no service, wait for the old versions. One that ran before and has had restarts may only
 * have been between two crashes.
 */
function readyContainers(program: Program, tasks: readonly TaskRecord[]): string[] {
  return program.tasks.flatMap(({ service, steps }, index) => {
    const task = tasks[index];
    if (service === "" || task?.state !== "done") return [];
    const ready = steps.flatMap((step) =>
      step.type === "await" && step.until === "ready" ? step.units : [],
    );
    return ready.filter((name) => task.action !== "none" || !task.restarts?.[name]);
  });
}
