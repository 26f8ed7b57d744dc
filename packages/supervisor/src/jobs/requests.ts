import type { Clock } from "../clock.js";
import { type Admission, checkConditions } from "../conditions/conditions.js";
import { SupervisorError } from "../errors.js";
import { isUp, type LoadedUnits } from "../loaded-units.js";
import type { SupervisorOptions } from "../options.js";
import { orAborted } from "../or-aborted.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { Remembrance } from "../survival/remembrance.js";
import type { JobMode, JobOptions, JobResult } from "../types.js";
import type { UnitChange } from "../unit.js";
import type { UnitEntry } from "../unit-entry.js";
import { JobEngine, type Refused } from "./engine.js";
import type { JobLimits } from "./engine-options.js";
import type { JobType } from "./job-type.js";
import type { KeptJob } from "./ordering.js";
import { boundedPermission } from "./permission.js";

/** How often a unit that is unloaded is told to stop, where others start it again and again. */
const STOPS_MAX = 1_000;

/** systemd's DefaultDeviceTimeoutSec=: nothing else ends the waiting for a device. */
const DEVICE_TIMEOUT_MS = 90_000;

/** What requests need of the supervisor. */
export interface JobRequestsOptions {
  readonly units: LoadedUnits;
  readonly remembrance: Remembrance;
  readonly clock: Clock;
  /** Appends to a unit's journal. */
  readonly log: (unit: string, message: string) => void;
  /** No unit may ask for anything any more. */
  readonly isEnding: () => boolean;
  readonly mayStart: SupervisorOptions["mayStart"];
  /** Told of a unit's job that is over. */
  readonly onEnd: (unit: string, result: JobResult) => void;
}

/** Asks the engine for jobs, in the name of callers and of units, and tells the journal of it. */
export class JobRequests {
  readonly #options: JobRequestsOptions;
  readonly #engine: JobEngine;

  constructor(options: JobRequestsOptions) {
    const { units, remembrance, clock, log, mayStart, onEnd } = options;
    this.#options = options;
    const permission = mayStart ? boundedPermission(mayStart, clock, log) : () => true;
    this.#engine = new JobEngine({
      graph: () => units.dependencies,
      unit: (name) => units.managed(name),
      stateOf: (name) => units.stateOf(name),
      canReload: (name) => units.canReload(name),
      clock,
      limitsOf: (name) => limitsOf(units.get(name)?.definition.settings),
      log,
      admit: (name) => this.#admit(name),
      // A device is waited for, and runs nothing.
      mayStart: (name, signal) => name.endsWith(".device") || permission(name, signal),
      onJobs: (jobs) => remembrance.jobs(jobs),
      onEnd,
    });
  }

  has(unit: string): boolean {
    return this.#engine.jobOf(unit) !== undefined;
  }

  /** A job stops the unit, or is about to. */
  willStop(unit: string): boolean {
    return this.#engine.jobOf(unit) === "stop";
  }

  /** A job is still to start the unit. */
  willStart(unit: string): boolean {
    return this.#engine.willStart(unit);
  }

  /** Calls back once when no job is left. */
  whenNone(run: () => void): void {
    this.#engine.whenNone(run);
  }

  /** Takes a unit's change of state. True when a job of it explains the change. */
  notify(change: UnitChange): boolean {
    return this.#engine.notify(change);
  }

  restore(jobs: readonly KeptJob[]): void {
    this.#engine.restore(jobs.filter(({ unit }) => this.#options.units.managed(unit)));
  }

  forget(unit: string): void {
    this.#engine.forget(unit);
  }

  cancelAll(): void {
    this.#engine.cancelAll();
  }

  /** Ends, and leaves the jobs to a successor. */
  abandon(): void {
    this.#engine.abandon();
  }

  /** A job that somebody waits for. */
  async submit(type: JobType, name: string, { signal, mode }: JobOptions = {}): Promise<JobResult> {
    signal?.throwIfAborted();
    const problem = this.#misuseOf(type, name, mode);
    if (problem !== undefined) throw new SupervisorError("refused", problem);
    const submitted = this.#submit(type, name, mode);
    if (!Array.isArray(submitted)) {
      const { reason, message } = submitted;
      this.#options.log(name, `Cannot queue ${type} job: ${message}.`);
      if (reason === "missing") return "missing";
      throw new SupervisorError(reason, `Cannot queue ${type} job for ${name}: ${message}`);
    }
    const ended = submitted[0] ?? Promise.resolve<JobResult>("done");
    const result = await orAborted(ended, signal);
    // What was told as done is so for the next supervisor, too, however soon this one is killed.
    await this.#options.remembrance.sent();
    return result;
  }

  /** A job that a unit's change of state asks for. False when there can be none. */
  submitForUnit(
    type: JobType,
    name: string,
    why: string,
    { ended, mode }: { readonly ended?: () => void; readonly mode?: JobMode | undefined } = {},
  ): boolean {
    const { units, log, isEnding } = this.#options;
    if (isEnding()) return false;
    const entry = units.get(name);
    const refusal = entry
      ? (entry.definition.refusal ?? this.#misuseOf(type, name, mode))
      : `${name} is not loaded`;
    const submitted = refusal ? undefined : this.#submitOrSpare(type, name, mode);
    if (Array.isArray(submitted)) {
      // That of Restart=: who has started the unit counts on it.
      if (type === "restart") this.#engine.insist(name);
      log(name, `Queued ${type} job: ${why}.`);
      if (ended) void Promise.all(submitted).then(ended);
      return true;
    }
    const problem = submitted?.message ?? String(refusal);
    log(name, `Cannot queue ${type} job (${why}): ${problem}.`);
    // Without its restart job the unit would stay in auto-restart for ever.
    if (type === "restart") entry?.managed?.stop(() => {});
    return false;
  }

  /** A job that starts it takes the place of the one that stops it, while it is on its way down still. */
  async stopWholly(entry: UnitEntry): Promise<void> {
    for (let stops = 0; stops < STOPS_MAX && isStoppable(entry); stops += 1) {
      const result = await this.submit("stop", entry.name).catch((): JobResult => "failed");
      if (result !== "canceled" || this.#options.isEnding()) return;
    }
  }

  /**
   * What is up, and what was about to start. All at once, so that their order counts; one by one where that is a
   * cycle, which the last breaks.
   */
  async stopAll(): Promise<void> {
    const isAbout = (one: UnitEntry): boolean => !isUp(one) && this.has(one.name);
    const entries = this.#options.units.all().filter((one) => isStoppable(one) || isAbout(one));
    const names = entries.map(({ name }) => name);
    this.#engine.makeReversible();
    const all = this.#engine.submit("stop", names);
    const stops = Array.isArray(all)
      ? all
      : names.flatMap((name) => {
          const inOrder = this.#engine.submit("stop", [name]);
          if (Array.isArray(inOrder)) return inOrder;
          const atOnce = this.#engine.submit("stop", [name], "ignore-dependencies");
          return Array.isArray(atOnce) ? atOnce : [];
        });
    await Promise.all(stops);
  }

  #submit(type: JobType, name: string, mode: JobMode | undefined): Promise<JobResult>[] | Refused {
    const clears = mode === "isolate" || mode === "flush";
    return this.#engine.submit(type, [name], mode, clears ? this.#options.units.isolated() : []);
  }

  /** What ran on without a unit that it requires, and that is no more, also restarts without it. */
  #submitOrSpare(
    type: JobType,
    name: string,
    mode: JobMode | undefined,
  ): Promise<JobResult>[] | Refused {
    const submitted = this.#submit(type, name, mode);
    if (type !== "restart" || Array.isArray(submitted) || submitted.reason !== "missing") {
      return submitted;
    }
    this.#options.log(name, `Restarting without dependent units: ${submitted.message}.`);
    return this.#submit(type, name, "ignore-requirements");
  }

  /** Why a mode cannot be used for a job. */
  #misuseOf(type: JobType, name: string, mode: JobMode | undefined): string | undefined {
    if (mode === "triggering" && type !== "stop")
      return "Job mode triggering is only valid for stop jobs";
    if (mode !== "isolate") return undefined;
    if (type !== "start") return "Job mode isolate is only valid for start jobs";
    return this.#options.units.flag(name, "AllowIsolate")
      ? undefined
      : `${name} cannot be isolated without AllowIsolate=yes`;
  }

  #admit(name: string): Admission["verdict"] {
    const settings = this.#options.units.get(name)?.definition.settings;
    const admission: Admission = settings ? checkConditions(settings) : { verdict: "met" };
    if (admission.verdict !== "met") {
      const kind = admission.verdict === "assert" ? "assertion" : "condition";
      this.#options.log(name, `Start skipped: the ${kind} ${admission.setting} is not met.`);
    }
    return admission.verdict;
  }
}

function limitsOf(settings: UnitSettings | undefined): JobLimits {
  const span = (key: string, otherwise = Number.POSITIVE_INFINITY): number =>
    settings?.span("Unit", key, otherwise) ?? otherwise;
  const isDevice = settings?.name.type === "device";
  return {
    wholeMs: span("JobTimeoutSec"),
    runningMs: span("JobRunningTimeoutSec", isDevice ? DEVICE_TIMEOUT_MS : undefined),
  };
}

/** A device goes when it is unplugged. */
function isStoppable(entry: UnitEntry): boolean {
  return isUp(entry) && !entry.name.endsWith(".device");
}
