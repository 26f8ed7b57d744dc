import type { JobResult } from "../types.js";
import { dependentsLost } from "./dependents.js";
import type { JobEngineOptions } from "./engine-options.js";
import type { Job } from "./job.js";
import { type JobType, mergeJobs } from "./job-type.js";
import { type KeptJob, mustWait, orderedAgainst } from "./ordering.js";
import type { PlannedJob } from "./transaction.js";

/**
 * The waiting and running jobs, at most one per unit. A job runs when no job ordered before it
 * remains.
 */
export class JobQueue {
  readonly #options: JobEngineOptions;
  readonly #run: (job: Job) => void;
  readonly #jobs = new Map<string, Job>();
  #scheduled = false;
  #isAbandoned = false;
  /** Called when no job is left. */
  #waiting: (() => void)[] = [];

  constructor(options: JobEngineOptions, run: (job: Job) => void) {
    this.#options = options;
    this.#run = run;
  }

  get(unit: string): Job | undefined {
    return this.#jobs.get(unit);
  }

  all(): readonly Job[] {
    return [...this.#jobs.values()];
  }

  /** Calls back once when no job is left. */
  whenNone(run: () => void): void {
    this.#waiting.push(run);
    this.schedule();
  }

  /** Merges a planned job into its unit's existing job, or replaces that job if they conflict. */
  install({ unit, type }: PlannedJob): Job {
    const queued = this.#jobs.get(unit);
    if (queued) {
      const { active = "inactive", state } = this.#options.unit(unit) ?? {};
      const merged = mergeJobs(queued.type, type, active);
      if (merged !== undefined) {
        // A running reload may already have read its files, and each start during RestartSec=
        // counts.
        const isCovered =
          merged === queued.type && type !== "reload" && state?.sub !== "auto-restart";
        if (!isCovered) queued.request = undefined;
        queued.type = merged;
        return queued;
      }
      this.finish(queued, "canceled", false);
    }
    return this.add(unit, type);
  }

  /** Adds a job for a unit that has none. */
  add(unit: string, type: JobType): Job {
    const job: Job = {
      unit,
      type,
      request: undefined,
      permission: undefined,
      cancelPermissionCheck: undefined,
      insists: false,
      isSkipped: false,
      irreversible: false,
      ignoresOrder: false,
      waiters: [],
      timers: [],
    };
    this.#jobs.set(unit, job);
    this.limit(job, this.#options.limitsOf(unit).wholeMs);
    return job;
  }

  /** Sets a job timeout. As in systemd, it ends only the job: the unit has its own timeouts. */
  limit(job: Job, ms: number): void {
    if (ms === 0 || !Number.isFinite(ms)) return;
    const timedOut = (): void => {
      this.#options.log(job.unit, `The ${job.type} job timed out.`);
      this.finish(job, "timeout", true);
    };
    job.timers.push(this.#options.clock.setTimer(ms, timedOut));
  }

  /** Runs runnable jobs in a microtask, so that one pass handles several changes. */
  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      if (this.#isAbandoned) return;
      for (const job of this.all()) {
        if (!job.request && this.#jobs.get(job.unit) === job && this.#isRunnable(job))
          this.#run(job);
      }
      this.#options.onJobs(this.all().map(keptJob));
      if (this.#jobs.size > 0) return;
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const run of waiting) run();
    });
  }

  /** Leaves the jobs for a successor engine, and cancels their timers. */
  abandon(): void {
    this.#isAbandoned = true;
    for (const job of this.#jobs.values()) endTimers(job);
  }

  /** Turns a restart whose stop phase has finished into a waiting start job. */
  turnIntoStart(job: Job): void {
    job.type = "start";
    job.request = undefined;
    this.schedule();
  }

  /** Finishes a job. With `recursive`, also fails the dependent jobs that can no longer succeed. */
  finish(job: Job, result: JobResult, recursive: boolean): void {
    if (this.#jobs.get(job.unit) !== job) return;
    this.#jobs.delete(job.unit);
    endTimers(job);
    if (recursive) this.#failDependents(job, result);
    for (const resolve of job.waiters) resolve(result);
    this.#options.onEnd(job.unit, result);
    this.schedule();
  }

  #failDependents(job: Job, result: JobResult): void {
    // A stop that succeeds fails nothing, and the graph would be rebuilt after each unit that was unloaded.
    if (job.type === "stop" && result === "done") return;
    const { graph, unit: find, log } = this.#options;
    const { unit } = job;
    for (const name of dependentsLost(job, result, find(unit)?.active, graph())) {
      const other = this.#jobs.get(name);
      if (!other || !isStart(other)) continue;
      log(name, `Dependency failed: ${unit} (${result}).`);
      this.finish(other, "dependency", true);
    }
  }

  #isRunnable(job: Job): boolean {
    if (job.ignoresOrder) return true;
    const graph = this.#options.graph();
    for (const name of orderedAgainst(job.unit, graph)) {
      const other = this.#jobs.get(name);
      if (other && mustWait(job, other, graph)) return false;
    }
    return true;
  }
}

function keptJob({ unit, type, insists, isSkipped }: Job): KeptJob {
  return { unit, type, ...(insists && { insists }), ...(isSkipped && { isSkipped }) };
}

function endTimers(job: Job): void {
  for (const cancel of job.timers) cancel();
  job.cancelPermissionCheck?.();
}

function isStart({ type }: Job): boolean {
  return type === "start" || type === "verify-active";
}
