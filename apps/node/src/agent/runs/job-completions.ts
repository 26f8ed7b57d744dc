import type { UnitStatus } from "@flotilla/supervisor";
import type { CompletedJobs } from "../../state/kinds/runs.js";
import { hasRecordedRuns, isJob, timedRunOf } from "../../state/runs/launch.js";
import { staysDown, unitStatus } from "../host/unit-status.js";
import type { UnitContext } from "../unit-context.js";

type Context = Pick<UnitContext, "completionLog" | "view" | "supervisor" | "files" | "loadedUnit">;

/**
 * Records which jobs have completed for each launched unit that starts them. A job that is only pulled in
 * has no launch of its own, so its result belongs to the launches of those units.
 */
export class JobCompletions implements Disposable {
  readonly #context: Context;
  readonly #onChange: (unit: string) => void;
  /** The units that are up. A status that was reset or restored looks like a success, but follows no run. */
  readonly #up = new Set<string>();
  readonly #stopListening: () => void;

  constructor(context: Context, onChange: (unit: string) => void) {
    this.#context = context;
    this.#onChange = onChange;
    this.#stopListening = context.supervisor.onChange((status) => this.#observe(status));
  }

  /** Records the adopted jobs, which may have completed while no flotillad ran. It reports no change. */
  observeAll(): void {
    const { supervisor, loadedUnit } = this.#context;
    for (const status of supervisor.list()) {
      const { name, exitCode, startedAt } = status;
      if (!staysDown(status)) this.#up.add(name);
      if (!this.#hasCompleted(status) || exitCode !== 0 || startedAt === undefined) continue;

      // A start that is still in progress may have the job ahead of it.
      const started = this.#startersOf(name).filter((unit) => loadedUnit(unit)?.started === "done");
      for (const unit of started) this.#record(unit, name, true);
    }
  }

  /** Returns this machine's record of a launch. */
  recordOf(unit: string, launch: string | undefined): CompletedJobs | undefined {
    const record = this.#context.completionLog.get(unit);
    return record?.launch === launch ? record : undefined;
  }

  /** Returns the jobs that have completed for a launch with their present files, here or on another machine. */
  completedFor(unit: string, launch: string): string[] {
    const { view, files, loadedUnit } = this.#context;
    const own = this.recordOf(unit, launch)?.jobs ?? {};
    const copy = view.records.completedJobs.get(unit)?.value;
    const copied = copy?.launch === launch ? copy.jobs : {};

    return Object.keys({ ...own, ...copied }).filter((job) => {
      const hash = loadedUnit(job)?.hash;
      if (hash === undefined) return false;
      // A global job has a run on each machine.
      return own[job] === hash || (copied[job] === hash && !files.loaded(job)?.model?.fleet.global);
    });
  }

  /** Like {@link completedFor}, for a unit that is about to start. A completed job gets its exit status back. */
  resume(unit: string, launch: string): string[] {
    const { supervisor } = this.#context;
    const completed = this.completedFor(unit, launch);
    if (completed.includes(unit) && unitStatus(supervisor, unit)?.exitCode === undefined) {
      supervisor.control?.(unit)?.restoreExit({ code: 0, failed: false });
    }
    return completed;
  }

  /** Call this after a unit was unloaded. Its record stays while the unit may return. */
  unloaded(unit: string): void {
    const { view, completionLog } = this.#context;
    this.#up.delete(unit);
    if (!view.desired.has(unit)) completionLog.set(unit, undefined);
  }

  [Symbol.dispose](): void {
    this.#stopListening();
  }

  #observe(status: UnitStatus): void {
    const { name } = status;
    if (!staysDown(status)) {
      this.#up.add(name);
      return;
    }
    if (!this.#up.delete(name)) return;

    // A later failure is the job's own result. The units that have started after its success still return.
    const hasCompleted = this.#hasCompleted(status);
    for (const unit of hasCompleted ? this.#startersOf(name) : [name]) {
      if (this.#record(unit, name, hasCompleted)) this.#onChange(unit);
    }
  }

  #hasCompleted({ name, hasFinished, active, result }: UnitStatus): boolean {
    if (!hasFinished || active !== "inactive" || result !== "success") return false;
    const { files, loadedUnit } = this.#context;
    // The instances that a socket makes for its connections are not among the agent's units.
    const model = loadedUnit(name) && files.loaded(name)?.model;
    return model !== undefined && isJob(model);
  }

  /** Returns the units whose start runs a job. That includes the job, unless its run has a record already. */
  #startersOf(job: string): string[] {
    const { view, supervisor, files } = this.#context;
    const pulls = supervisor.list().map(({ name }) => {
      const section = files.wanted(name)?.model?.unit;
      const { requires = [], bindsTo = [], wants = [], upholds = [] } = section ?? {};
      return { name, pulled: [...requires, ...bindsTo, ...wants, ...upholds] };
    });

    const starters = new Set([job]);
    // The loop also visits the units that it adds.
    for (const unit of starters) {
      for (const { name, pulled } of pulls) if (pulled.includes(unit)) starters.add(name);
      for (const name of files.startedBy(unit)) starters.add(name);
    }

    const file = files.loaded(job);
    if (timedRunOf(view, job) || (file && hasRecordedRuns(file))) starters.delete(job);
    return [...starters];
  }

  /** Adds a job to the record of a unit's launch, or removes it. Returns false if there is nothing to record. */
  #record(unit: string, job: string, hasCompleted: boolean): boolean {
    const { completionLog, loadedUnit } = this.#context;
    const launch = loadedUnit(unit)?.launch;
    if (launch === undefined) return false;

    const names = new Set(this.completedFor(unit, launch));
    if (hasCompleted) names.add(job);
    else if (!names.delete(job)) return false;

    const hashes = [...names].sort().map((name) => [name, loadedUnit(name)?.hash ?? ""]);
    completionLog.set(unit, { launch, jobs: Object.fromEntries(hashes) });
    return true;
  }
}
