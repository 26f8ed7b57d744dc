import type { UnitStatus } from "@flotilla/supervisor";
import { NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import type { StartedJobs } from "../../state/kinds/runs.js";
import { INTERRUPTED } from "../../state/runs/interrupted-run.js";
import { hasRecordedRuns, isJob, timedRunOf } from "../../state/runs/launch.js";
import { recordedRunOf } from "../../state/runs/run-record.js";
import { reportOf } from "../../state/runs/stored-run.js";
import { exitCodeOf, staysDown, unitStatus } from "../host/unit-status.js";
import type { Resumption } from "../reconcile/unit-worker.js";
import type { UnitContext } from "../unit-context.js";

type Context = Pick<
  UnitContext,
  "runLog" | "view" | "supervisor" | "files" | "loadedUnit" | "machineId"
>;
type Entry = StartedJobs[string];

/**
 * Records the jobs that each launched unit has started, so that none runs again when that unit resumes.
 * A job that is only pulled in has no run of its own, so its result belongs to the runs of those units.
 */
export class GroupJobs implements Disposable {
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

  /** Records the jobs that have ended while no flotillad ran, or with the machine. It reports no change. */
  observeAll(): void {
    const { supervisor, loadedUnit, runLog } = this.#context;
    for (const status of supervisor.list()) {
      const { name, exitCode, startedAt } = status;
      if (!staysDown(status)) this.#up.add(name);
      if (!this.#hasCompleted(status) || exitCode !== 0 || startedAt === undefined) continue;

      // A start that is still in progress may have the job ahead of it.
      const isPast = (unit: string): boolean =>
        loadedUnit(unit)?.started === "done" || runLog.get(unit)?.jobs?.[name] !== undefined;
      for (const unit of this.#startersOf(name).filter(isPast)) this.#record(unit, name, {});
    }

    const jobs = runLog.entries().flatMap(([, { jobs = {} }]) => Object.keys(jobs));
    for (const job of new Set(jobs).difference(this.#up)) this.#close(job, (entry) => entry);
  }

  /** Call this before each start. Returns the units whose records have changed, which the start must wait for. */
  beforeStart(job: string): string[] {
    const { loadedUnit } = this.#context;
    // A restart policy asks for another attempt, so only a success counts.
    if (this.#jobModel(job)?.service?.restart !== "no") return [];

    return this.#startersOf(job).filter((unit) => {
      const { launch, started } = loadedUnit(unit) ?? {};
      if (launch === undefined) return false;
      // A later run is the job's own matter. The units that have started after its success still return.
      const known = this.#jobsOf(unit, launch)[job];
      if (unit !== job && known !== undefined && known.exitCode === undefined) return false;

      const isAwaited = unit === job || started !== "done";
      const entry = { isRunning: true, ...(isAwaited && { exitCode: INTERRUPTED.code }) };
      return this.#record(unit, job, entry);
    });
  }

  /** Returns how a launch resumes, given the jobs that it has run with their present files on any machine. */
  resumption(unit: string, launch: string): Resumption {
    const { supervisor, files } = this.#context;
    const jobs = this.#jobsOf(unit, launch);
    const ended = Object.keys(jobs).filter((job) => !jobs[job]?.isRunning);

    const failed = new Set(ended.filter((job) => jobs[job]?.exitCode !== undefined));
    // The loop also visits the units that it adds.
    for (const needed of failed) {
      for (const { name } of supervisor.list()) {
        const model = files.loaded(name)?.model;
        if (model !== undefined && namedBy(model, NEEDS).includes(needed)) failed.add(name);
      }
    }

    const skip = [...failed.union(new Set(ended))];
    if (!failed.has(unit)) return { skip };
    return { skip, result: jobs[unit]?.exitCode === undefined ? "dependency" : "failed" };
  }

  /** Like {@link resumption}, for a unit that is about to start. A job that has ended gets its exit status back. */
  resume(unit: string, launch: string): Resumption {
    const { supervisor } = this.#context;
    const own = this.#jobsOf(unit, launch)[unit];
    if (own && !own.isRunning && unitStatus(supervisor, unit)?.exitCode === undefined) {
      const { exitCode } = own;
      supervisor
        .control?.(unit)
        ?.restoreExit({ code: exitCode ?? 0, failed: exitCode !== undefined });
    }
    return this.resumption(unit, launch);
  }

  /** Call this when a unit is loaded or unloaded, and when its start has ended. */
  loaded(unit: string): void {
    const { loadedUnit, runLog } = this.#context;
    const loaded = loadedUnit(unit);
    if (loaded === undefined) this.#up.delete(unit);
    if (loaded?.started !== "done" || runLog.get(unit)?.launch !== loaded.launch) return;

    // It is up whatever the results of its jobs, and so it must return.
    for (const [job, { exitCode, ...entry }] of Object.entries(runLog.get(unit)?.jobs ?? {})) {
      if (job !== unit && exitCode !== undefined) this.#record(unit, job, entry);
    }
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
    if (!this.#up.delete(name) || this.#jobModel(name) === undefined) return;
    for (const unit of this.#recordEnd(status)) this.#onChange(unit);
  }

  /** Returns the units whose records have changed. */
  #recordEnd(status: UnitStatus): string[] {
    const { view, machineId } = this.#context;
    const { name, hasFinished } = status;
    if (this.#hasCompleted(status)) {
      const starters = this.#startersOf(name).filter((unit) => this.#record(unit, name, {}));
      return [...starters, ...this.#close(name, ({ hash }) => ({ hash }))];
    }
    if (hasFinished) {
      const exitCode = exitCodeOf(status);
      return this.#close(name, (entry) => ({ ...entry, ...(entry.exitCode && { exitCode }) }));
    }

    // A drain or a pause only postpones the run, and so does a start that could not be prepared.
    const isShuttingDown = view.machines.get(machineId)?.value.schedulable === false;
    return this.#close(name, (entry) => (isShuttingDown ? entry : undefined));
  }

  /** Ends a job's run in each record that has it in progress, or removes it. Returns the units of those. */
  #close(job: string, ended: (entry: Entry) => Entry | undefined): string[] {
    const { runLog } = this.#context;
    return runLog.entries().flatMap(([unit, { launch, jobs = {} }]) => {
      const { [job]: known, ...others } = jobs;
      if (!known?.isRunning) return [];

      const { isRunning: _isRunning, ...entry } = known;
      const next = ended(entry);
      runLog.setJobs(unit, launch, next ? { ...jobs, [job]: next } : others);
      return unit;
    });
  }

  #jobsOf(unit: string, launch: string): StartedJobs {
    const { view, files, loadedUnit, runLog } = this.#context;
    const run = recordedRunOf(view, unit);
    const [own, copied] = [runLog.get(unit), run && reportOf(run)].map((report) =>
      Object.entries((report?.launch === launch && report.jobs) || {}),
    );

    // A global job has a run on each machine.
    const shared = (copied ?? []).filter(
      ([job, { isRunning }]) => !isRunning && !files.loaded(job)?.model?.fleet.global,
    );
    // A success on either machine counts.
    const successes = shared.filter(
      ([job, { exitCode }]) => job !== unit && exitCode === undefined,
    );
    const all = [...shared, ...(own ?? []), ...successes];
    return Object.fromEntries(all.filter(([job, { hash }]) => loadedUnit(job)?.hash === hash));
  }

  #jobModel(name: string): UnitModel | undefined {
    const { files, loadedUnit } = this.#context;
    // The instances that a socket makes for its connections are not among the agent's units.
    const model = loadedUnit(name) && files.loaded(name)?.model;
    return model !== undefined && isJob(model) ? model : undefined;
  }

  #hasCompleted({ name, hasFinished, active, result }: UnitStatus): boolean {
    const isSuccess = hasFinished === true && active === "inactive" && result === "success";
    return isSuccess && this.#jobModel(name) !== undefined;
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

  /** Adds a job to the record of a unit's launch. Returns false if the unit is not launched. */
  #record(unit: string, job: string, entry: Omit<Entry, "hash">): boolean {
    const { runLog, loadedUnit } = this.#context;
    const launch = loadedUnit(unit)?.launch;
    if (launch === undefined) return false;

    const hash = loadedUnit(job)?.hash ?? "";
    runLog.setJobs(unit, launch, { ...this.#jobsOf(unit, launch), [job]: { hash, ...entry } });
    return true;
  }
}
