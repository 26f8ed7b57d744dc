import type { ActiveState, JobMode, JobResult } from "../types.js";
import type { UnitChange } from "../unit.js";
import type { JobEngineOptions } from "./engine-options.js";
import type { Job } from "./job.js";
import type { JobType } from "./job-type.js";
import type { KeptJob } from "./ordering.js";
import { progressOf } from "./progress.js";
import { JobQueue } from "./queue.js";
import { JobRunner } from "./runner.js";
import { type PlannedJob, planTransaction, type Transaction } from "./transaction.js";

/** A refused transaction. */
export type Refused = Transaction & { readonly ok: false };

/**
 * Turns requests into transactions and runs their jobs, at most one per unit. A job runs when no
 * job ordered before it remains. It finishes when its unit reaches the target state or fails to.
 */
export class JobEngine {
  readonly #options: JobEngineOptions;
  readonly #queue: JobQueue;

  constructor(options: JobEngineOptions) {
    this.#options = options;
    const queue = new JobQueue(options, (job) => runner.run(job));
    const runner = new JobRunner(options, queue);
    this.#queue = queue;
  }

  /**
   * Queues a job and its dependencies. Returns the result of each unit's job, or the reason for
   * refusal. The modes `isolate` and `flush` cancel unneeded jobs of `others`; `isolate` also stops
   * those units.
   */
  submit(
    type: JobType,
    units: readonly string[],
    mode: JobMode = "replace",
    others: readonly string[] = [],
    skip: readonly string[] = [],
  ): Promise<JobResult>[] | Refused {
    const transaction = planTransaction({
      type,
      units,
      others: mode === "isolate" ? others : [],
      graph: this.#options.graph(),
      stateOf: (unit) => this.#stateOf(unit),
      jobOf: (unit) => this.#queue.get(unit)?.type,
      canReload: this.#options.canReload,
      mode,
      isIrreversible: (unit) => this.#queue.get(unit)?.irreversible === true,
      ignoresOrder: (unit) => this.#queue.get(unit)?.ignoresOrder === true,
    });
    if (!transaction.ok) return transaction;
    for (const note of transaction.notes) for (const unit of units) this.#options.log(unit, note);
    if (mode === "flush" || mode === "isolate") this.#cancelJobs(others, transaction.jobs);
    const results = new Map<string, Promise<JobResult>>();
    for (const planned of transaction.jobs) {
      const queued = this.#queue.get(planned.unit);
      const job = this.#queue.install(planned);
      const isRequestedToRun = job === queued && !queued.isSkipped;
      job.isSkipped = skip.includes(planned.unit) && !isRequestedToRun;
      job.irreversible ||= mode === "replace-irreversibly";
      job.ignoresOrder ||= mode === "ignore-dependencies";
      if (planned.anchor) {
        results.set(planned.unit, new Promise((resolve) => job.waiters.push(resolve)));
      }
    }
    this.#queue.schedule();
    return [...results.values()];
  }

  /** Restarts the jobs of a previous engine from their beginning. */
  restore(jobs: readonly KeptJob[]): void {
    for (const { unit, type, insists = false, isSkipped = false } of jobs) {
      const job = this.#queue.add(unit, type);
      job.insists = insists;
      job.isSkipped = isSkipped;
    }
    this.#queue.schedule();
  }

  /** Makes the unit's job ask again, instead of finishing, if permission to start is denied. */
  retryIfDenied(unit: string): void {
    const job = this.#queue.get(unit);
    if (job) job.insists = true;
  }

  /** The type of the unit's job, while it has one. */
  jobOf(unit: string): JobType | undefined {
    return this.#queue.get(unit)?.type;
  }

  /** The result of the unit's start job, while it has one. */
  pendingStart(unit: string): Promise<JobResult> | undefined {
    const job = this.#queue.get(unit);
    return job?.type === "start" ? new Promise((resolve) => job.waiters.push(resolve)) : undefined;
  }

  /** True if the unit has a waiting start job, or a restart job in its stop phase. */
  willStart(unit: string): boolean {
    const job = this.#queue.get(unit);
    if (job?.type === "start") return job.request === undefined;
    return job?.type === "restart";
  }

  /** True if the unit has a job from Restart= that is still in its stop phase. */
  isAutoRestarting(unit: string): boolean {
    const job = this.#queue.get(unit);
    return job?.type === "restart" && job.insists;
  }

  /** Calls back once when no job is left. */
  whenNone(run: () => void): void {
    this.#queue.whenNone(run);
  }

  /** Cancels the job of an unloaded unit. */
  forget(unit: string): void {
    const job = this.#queue.get(unit);
    if (job) this.#queue.finish(job, "canceled", true);
  }

  /** From now on every job can be replaced. */
  makeReversible(): void {
    for (const job of this.#queue.all()) job.irreversible = false;
  }

  /** Cancels every job that is still queued or running; the units stay as they are. */
  cancelAll(): void {
    for (const job of this.#queue.all()) this.#queue.finish(job, "canceled", false);
  }

  /** Stops the engine and leaves its jobs for a successor to restore. */
  abandon(): void {
    this.#queue.abandon();
  }

  /** Handles a unit's state change. Returns true if the unit's job caused it. */
  notify(change: UnitChange): boolean {
    const job = this.#queue.get(change.name);
    const expected = job?.request?.accepted === true && this.#advance(job, change);
    this.#queue.schedule();
    return expected;
  }

  /** Reports a unit as deactivating once a stop is requested, even if it has other work first. */
  #stateOf(unit: string): ActiveState | "builtin" | "absent" {
    const state = this.#options.stateOf(unit);
    const job = this.#queue.get(unit);
    const isUp = state === "active" || state === "activating" || state === "reloading";
    return isUp && job?.type === "stop" && job.request ? "deactivating" : state;
  }

  /** Cancels the jobs of those `units` that have no planned job. */
  #cancelJobs(units: readonly string[], planned: readonly PlannedJob[]): void {
    const needed = new Set(planned.map(({ unit }) => unit));
    for (const unit of units) {
      const job = this.#queue.get(unit);
      if (job && !needed.has(unit)) this.#queue.finish(job, "canceled", false);
    }
  }

  /** Advances a job. Returns true if the job expected the change. */
  #advance(job: Job, change: UnitChange): boolean {
    const { end, isExpected } = progressOf(job.type, change);
    if (end === "half") this.#queue.turnIntoStart(job);
    else if (end !== undefined) this.#queue.finish(job, end, true);
    return isExpected;
  }
}
