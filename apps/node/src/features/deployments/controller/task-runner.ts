import type { DeploymentFailure } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import type { RunCause } from "../../../state/runs/run-record.js";
import { awaitsFiles } from "../../data/index.js";
import { refuseUnconfined } from "../accept/admission.js";
import { usesStaged } from "../accept/staged-images.js";
import { isJob } from "../plan/is-job.js";
import { isWrite, type Program, type Task } from "../plan/program.js";
import { deploysNewVersion } from "../plan/service-change.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { TaskRecord } from "../records.js";
import { refuseRevert } from "../reverts/refuse-revert.js";
import { awaitDependencies } from "./await-dependencies.js";
import { awaitNewUnits } from "./await-successors.js";
import { finishDeployment } from "./finish.js";
import { findLateRestarts } from "./late-restarts.js";
import type { DeploymentControllerOptions } from "./options.js";
import { collectOutages } from "./outages.js";
import { ProgressWriter } from "./progress-writer.js";
import { dueRevert } from "./reverts.js";
import { failureOf, runStep } from "./run-step.js";
import { servingServices } from "./served.js";
import { type Outcome, StepMemory, type StepRun } from "./step-run.js";
import { afterGivingWay, afterOutcome, gateOf, hasEnded } from "./task-states.js";

/** Deadlines are checked this often. */
export const CHECK_MS = 500;

/** The state of one pass over the tasks. */
interface Pass {
  /** The deployment as it was last written. */
  stored: StoredDeployment;
  /** The tasks' progress. It is the stored array for as long as nothing is unsaved. */
  tasks: TaskRecord[];
  /** The time until the next pass is due. */
  waitMs: number;
  /** The tasks that wait for a crashing container, each with its failure if it gives way. */
  readonly crashing: Map<number, DeploymentFailure>;
}

/** A task, with the files that its steps write and those that must pass the project's limits. */
interface Work extends Pick<Program, "files" | "runs"> {
  readonly task: Task;
  readonly cause: RunCause;
  /** Present if the steps are those of a revert that must not begin. */
  readonly refusal?: DeploymentFailure | undefined;
}

/**
 * Runs the tasks of one deployment under one leader. A step's writes and the record of its completion
 * are one fenced transaction, so a new leader neither skips nor repeats a change.
 */
export class TaskRunner {
  readonly #program: Program;
  readonly #leadership: number;
  readonly #options: DeploymentControllerOptions;
  readonly #writer: ProgressWriter;
  /** The observations of the steps in progress, by `TASK.STEP`. */
  readonly #memories = new Map<string, StepMemory>();
  /** The indexes of the tasks that had begun under an earlier leader. */
  #inherited: readonly number[] | undefined;
  /** The indexes of the tasks that have waited for a container that keeps crashing. */
  readonly #crashed = new Set<number>();

  constructor(program: Program, leadership: number, options: DeploymentControllerOptions) {
    this.#program = program;
    this.#leadership = leadership;
    this.#options = options;
    this.#writer = new ProgressWriter(options, leadership);
  }

  /** Advances every task as far as possible. Returns the time until the next pass is due. */
  async advance(stored: StoredDeployment): Promise<number> {
    const pass: Pass = {
      stored,
      tasks: this.#withHealthNoted(stored),
      waitMs: CHECK_MS,
      crashing: new Map(),
    };
    for (const [index, task] of this.#program.tasks.entries()) {
      const isCurrent = await this.#advanceTask(pass, index, this.#workOf(pass, index, task));
      if (!isCurrent) return 0;
    }

    // A command in the queue may be the fix for a container that keeps crashing.
    const { queue } = this.#options.deployments;
    const givesWay = pass.crashing.size > 0 && queue.list(stored.project).length > 0;
    const tasks = givesWay ? afterGivingWay(pass.tasks, pass.crashing) : pass.tasks;

    // The state that ends a task also ends its outage, so outages are read after the steps.
    const outages = collectOutages(pass.stored, this.#options, Date.now());
    if (outages !== undefined && outages !== pass.stored.record.outages) {
      const written = await this.#writer.write(pass.stored, { tasks, outages });
      if (written === undefined) return 0;
      pass.stored = written;
    }

    const hasAllEnded = tasks.every(hasEnded) && !this.#awaitsFiles(stored, tasks);
    const lateFailures = hasAllEnded ? this.#judgeLateRestarts(pass.stored, tasks) : "waiting";
    if (lateFailures !== "waiting") {
      const ended = { endedTasks: tasks, lateFailures };
      await finishDeployment(pass.stored, this.#program, ended, this.#leadership, this.#options);
    } else if (tasks !== pass.stored.record.tasks) {
      await this.#writer.write(pass.stored, { tasks });
    }
    return pass.waitMs;
  }

  /**
   * Repeats the wait of each task whose containers must start again, unless the deployment has failed anyway.
   * Returns the failures by task. The repeated step keeps its memory, so the task's time limit bounds it.
   */
  #judgeLateRestarts(
    stored: StoredDeployment,
    tasks: readonly TaskRecord[],
  ): Map<number, DeploymentFailure> | "waiting" {
    const failures = new Map<number, DeploymentFailure>();
    if (tasks.some(({ failure }) => failure)) return failures;

    const { project } = stored;
    const { reader, deployments } = this.#options;
    const givesWay = deployments.queue.list(project).length > 0;
    let isWaiting = false;
    for (const index of findLateRestarts(project, this.#program, tasks, reader)) {
      const work = this.#workOf({ stored, tasks }, index, this.#program.tasks[index]!);
      const outcome = this.#attemptStep({ stored, tasks }, work, index, work.task.steps.length - 1);
      if (outcome.type === "fail") failures.set(index, outcome.failure);
      if (outcome.type !== "wait") continue;
      if (givesWay && outcome.ifSuperseded) failures.set(index, outcome.ifSuperseded);
      isWaiting = true;
    }
    return isWaiting && failures.size === 0 ? "waiting" : failures;
  }

  /**
   * Tells whether a rollback that has succeeded so far has yet to learn which replaced files were kept.
   * Its tasks do not wait for that if they start no container on those files.
   */
  #awaitsFiles({ project, id }: StoredDeployment, tasks: readonly TaskRecord[]): boolean {
    const hasFailed = tasks.some(({ failure }) => failure);
    return !hasFailed && awaitsFiles(this.#options.view, `${project}/${id}`);
  }

  /** Returns a task as it was planned, or with the steps of its revert if that is due. */
  #workOf(
    { stored, tasks }: { readonly stored: StoredDeployment; readonly tasks: readonly TaskRecord[] },
    index: number,
    task: Task,
  ): Work {
    const program = this.#program;
    const { files, runs } = program;
    const revert = dueRevert(task, tasks);
    if (revert === undefined) return { task, files, runs, cause: causeOf(stored) };

    const isAboutToBegin = tasks[index]?.step === 0 && gateOf(task, tasks) === "open";
    const refusal = isAboutToBegin
      ? refuseRevert(stored.project, task, { program, tasks }, this.#options)
      : undefined;
    // As with a rollout, the way back is open whatever the project's limits are now.
    const reverting = { ...task, steps: revert.steps };
    return { task: reverting, files: revert.files, runs: [], cause: "rollback", refusal };
  }

  /** Takes a task's steps until it ends or must wait. Resolves to false if a write was overtaken. */
  async #advanceTask(pass: Pass, index: number, work: Work): Promise<boolean> {
    const { task } = work;
    while (mayTakeStep(pass, index, task)) {
      const before = pass.tasks[index]!;
      const outcome = this.#attemptStep(pass, work, index, before.step);
      const after = afterOutcome(before, task, outcome);
      if (after !== before) pass.tasks = pass.tasks.with(index, after);

      if (outcome.type === "wait") {
        pass.waitMs = Math.min(pass.waitMs, outcome.ms ?? CHECK_MS);
        if (outcome.ifSuperseded) {
          pass.crashing.set(index, outcome.ifSuperseded);
          this.#crashed.add(index);
        }
        break;
      }

      // The progress of a step without writes is saved with the next write.
      if (outcome.type === "next" && outcome.writes !== undefined) {
        const { tasks } = pass;
        const record = outcome.revise?.(pass.stored.record) ?? pass.stored.record;
        const stored = { ...pass.stored, record };
        const written = usesStaged(task.steps[before.step], this.#program, stored.record)
          ? await this.#writer.writeWithImages(stored, { tasks }, outcome)
          : await this.#writer.write(stored, { tasks }, outcome);
        if (written === undefined) return false;
        pass.stored = written;
      }
      this.#memories.delete(`${index}.${before.step}`);
    }
    return true;
  }

  /** Evaluates a step against the view. The caller commits the writes that it returns. */
  #attemptStep(
    { stored, tasks }: { readonly stored: StoredDeployment; readonly tasks: readonly TaskRecord[] },
    { task, files, runs, cause, refusal }: Work,
    index: number,
    position: number,
  ): Outcome {
    const { project, id } = stored;
    const step = task.steps[position];
    if (step === undefined) return { type: "next" };
    if (refusal !== undefined) return { type: "fail", failure: refusal };

    // Check the project's limits again before the first write. They may have changed since the
    // submission, or other units may have used them up.
    if (position === task.steps.findIndex(isWrite)) {
      try {
        refuseUnconfined(this.#options.confinement, project, runs);
      } catch (error) {
        if (!NodeError.is(error)) throw error;
        return { type: "fail", failure: failureOf(error) };
      }
    }

    const { store, keys, view, models, planner, reader, effects, now } = this.#options;
    const nowMs = now();
    const name = `${index}.${position}`;
    const memory = this.#memories.getOrInsertComputed(name, () => new StepMemory(nowMs));
    const areOthersStarting = tasks.some(
      ({ state }, other) => other !== index && state === "applying" && !this.#crashed.has(other),
    );
    const run: StepRun = {
      store,
      keys,
      view,
      models,
      planner,
      reader,
      effects,
      project,
      id: `${id}.${name}`,
      origin: { deployment: `${project}/${id}`, term: this.#leadership },
      cause,
      task,
      files,
      memory,
      nowMs,
      areOthersStarting,
    };

    const delayed = position === 0 ? this.#awaitBeginning(index, run) : undefined;
    return delayed ?? runStep(step, run);
  }

  /** Delays or refuses a task that would stop containers whose successors could not start. */
  #awaitBeginning(index: number, run: StepRun): Outcome | undefined {
    return awaitDependencies(run) ?? awaitNewUnits(this.#program.tasks, index, run);
  }

  /**
   * Returns the tasks, with `wasHealthy` set for each whose new version may have served requests.
   * Automatic updates use that to decide whether restoring a checkpoint could lose writes.
   */
  #withHealthNoted({ project, record }: StoredDeployment): TaskRecord[] {
    const { tasks = [] } = record;
    this.#inherited ??= tasks.flatMap(({ state }, index) => (state === "applying" ? index : []));
    const isUndecided = (task: TaskRecord): boolean =>
      deploysNewVersion(task) && !task.wasHealthy && !isOneOf(task.state, ["waiting", "skipped"]);
    if (!tasks.some(isUndecided)) return tasks;

    const units = this.#options.reader.units(project);
    const serving = servingServices(units, this.#program);
    const servers = units
      .filter(({ model }) => model && !isJob({ model }))
      .map(({ service }) => service);
    const mayHaveServed = (task: TaskRecord, index: number): boolean => {
      // Nobody has watched the containers while the leader changed.
      const wasUnwatched =
        this.#inherited?.includes(index) === true && servers.includes(task.service);
      return isUndecided(task) && (serving.has(task.service) || wasUnwatched);
    };
    if (!tasks.some(mayHaveServed)) return tasks;
    return tasks.map((task, index) =>
      mayHaveServed(task, index) ? { ...task, wasHealthy: true } : task,
    );
  }
}

/** Tells whether a task can take its next step now. A task that is not to run is ended instead. */
function mayTakeStep(pass: Pass, index: number, task: Task): boolean {
  const record = pass.tasks[index];
  if (record === undefined || hasEnded(record)) return false;
  const gate = gateOf(task, pass.tasks);
  if (gate === "closed") return false;

  const hasNothingToUndo = task.role === "undo" && pass.tasks[index - 1]?.state === "done";
  if (gate === "skip" || hasNothingToUndo) {
    const state = hasNothingToUndo ? "done" : "skipped";
    pass.tasks = pass.tasks.with(index, { ...record, state });
    return false;
  }
  return true;
}

/** Returns the cause of the runs that a deployment starts. */
function causeOf({ record: { action } }: StoredDeployment): RunCause {
  if (action === "start" || action === "restart") return "command";
  return action === "rollback" ? "rollback" : "deploy";
}
