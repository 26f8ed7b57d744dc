import type { DeploymentFailure, ProjectRevision } from "@flotilla/client";
import { keptFileWarnings } from "../../data/index.js";
import { type DeploymentEvidence, deployedGroups, restoreOf } from "../../projects/index.js";
import { refusalsOf } from "../api/refusals.js";
import { changesProject, type Program } from "../plan/program.js";
import type { ProjectReader } from "../plan/project-reader.js";
import { deploysNewVersion } from "../plan/service-change.js";
import { servicesOfTasks } from "../plan/task-services.js";
import { stableVersions } from "../plan/version-readiness.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import { newsOps } from "../queue/news.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import { publishTags } from "../update/publish-tags.js";
import { planUndo } from "./atomic.js";
import { failureSince } from "./await-containers.js";
import { findFailedStarts, withdrawOp, withPortHints } from "./failed-starts.js";
import type { DeploymentControllerOptions } from "./options.js";
import { ProgressWriter } from "./progress-writer.js";
import { withReverts } from "./reverts.js";
import { findUndone } from "./undone.js";
import { versionsAfter } from "./versions.js";
import { withPlannedWaysBack } from "./way-back.js";

/** The tasks of a deployment, once all have ended. */
export interface EndedTasks {
  readonly endedTasks: TaskRecord[];
  /** The failures of containers that have crashed since their task found them ready, by its index. */
  readonly lateFailures: ReadonlyMap<number, DeploymentFailure>;
}

/**
 * Ends a deployment whose tasks have all ended. Its outcome, its revision's result, the declaration
 * and the verdicts are one fenced transaction. If that is interrupted, the next pass repeats all of it.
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
  tasks = await withPlannedWaysBack(project, tasks, options);
  const failure = tasks.find((task) => task.failure)?.failure;
  const outcome: ProjectRevision["outcome"] =
    failure && (failure.code === "cancelled" ? "cancelled" : "failed");
  const phase = outcome ?? "done";

  const endedAt = Date.now();
  const refusals = refusalsOf({ ...record, tasks, endedAt }, endedAt);
  const warnings = [...keptFileWarnings(options.view, `${project}/${id}`)];
  if (phase === "done") {
    const tagWarnings = await publishTags(project, record.updates ?? [], options);
    warnings.push(...tagWarnings);
  }

  // Other actions leave no file unused.
  const freesFiles = deploysFiles || action === "down" || action === "rm";
  if (freesFiles && phase === "done") await options.sweep.afterSuccess(stored);

  const result = {
    ...(outcome && { outcome }),
    ...(refusals.length > 0 && { refusals }),
    ...restoreOf({ ...record, tasks }),
  };
  const evidence = evidenceOf(stored, program, tasks, options);
  const history = await revisions.conclusion(project, id, result, evidence);

  const change: Partial<DeploymentRecord> = {
    tasks,
    phase,
    endedAt,
    warnings: [...record.warnings, ...warnings],
    ...(phase === "done" && findUndone(stored, program, options)),
  };
  if (failure !== undefined && phase === "failed") {
    change.failure = failure;
    if (deploysFiles && changesProject(program)) {
      change.versions = versionsAfter(program, reader.units(project));
    }
  }

  const planned = phase === "failed" ? await planUndo(stored, program, options) : undefined;
  if (planned !== undefined) change.undo = planned.undo;

  // The images that a cancelled deployment has built must not reach the next one.
  const writer = new ProgressWriter(options, leadership);
  const withdrawals = failedStarts.map((unit) => [withdrawOp(unit, stored, options)]);
  const outcomeWrites = [
    ...history.success,
    ...newsOps(options, project, { ...record, ...change }),
    ...(planned?.writes ?? []),
  ];
  // Only the last write is certain to be in the transaction of the outcome.
  const writes = { compare: history.compare, writes: [...withdrawals, outcomeWrites] };
  const written =
    phase === "cancelled"
      ? await writer.write(stored, change, writes)
      : await writer.writeWithImages(stored, change, writes);
  if (!written) return;
  log.info({ project, id, action, phase, code: failure?.code }, "deployment ended");

  // The new revision has pushed out the oldest.
  if (deploysFiles) await sources.prune(project, stored.modRevision);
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

/** Returns the deployed versions that are stable, and those that a success has asked for. */
function evidenceOf(
  { project, record: { action, keepsVersions, isUnattended } }: StoredDeployment,
  program: Program,
  tasks: readonly TaskRecord[],
  options: DeploymentControllerOptions,
): DeploymentEvidence {
  const groups = deployedGroups(project, options);
  const units = options.reader.units(project);
  const awaited = awaitedContainers(program, tasks);
  const stable = stableVersions(groups, units, options.view, awaited);

  if (tasks.some(({ failure }) => failure)) return { stable, released: [] };
  if (action !== "up" && action !== "rollback") return { stable, released: [] };
  // The undoing of an automatic update adopts the images that it keeps.
  if (action === "rollback" && isUnattended) return { stable, released: groups };
  const asked = servicesOfTasks(keepsVersions ? tasks.filter(deploysNewVersion) : tasks);
  return { stable, released: groups.filter(({ service }) => asked.includes(service)) };
}

/**
 * Returns the containers that the services' tasks have found ready. A checkpoint's tasks, which
 * have no service, wait for the old versions.
 */
function awaitedContainers(program: Program, tasks: readonly TaskRecord[]): Set<string> {
  const finished = program.tasks.filter(
    ({ service }, index) => service !== "" && tasks[index]?.state === "done",
  );
  const names = finished
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.type === "await" && step.until === "ready" ? step.units : []));
  return new Set(names);
}
