import { abortable } from "@flotilla/internal";
import type { HandoverWriter } from "../adoption/handover-state.js";
import type { Clock } from "../clock.js";
import { type Admission, checkConditions } from "../conditions/conditions.js";
import { SupervisorError } from "../errors.js";
import { isUp, type LoadedUnits } from "../loaded-units.js";
import type { SupervisorOptions } from "../options.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { JobMode, JobOptions, JobResult } from "../types.js";
import type { UnitChange } from "../unit.js";
import type { UnitEntry } from "../unit-entry.js";
import { JobEngine, type Refused } from "./engine.js";
import type { JobLimits } from "./engine-options.js";
import type { JobType } from "./job-type.js";
import type { KeptJob } from "./ordering.js";
import { boundedPermission } from "./permission.js";

/** Maximum stop attempts when unloading a unit that other units keep starting. */
const STOPS_MAX = 1_000;

/** systemd's DefaultDeviceTimeoutSec=. No other timeout ends the wait for a device. */
const DEVICE_TIMEOUT_MS = 90_000;

export interface JobRequestsOptions {
  readonly units: LoadedUnits;
  readonly handover: HandoverWriter;
  readonly clock: Clock;
  /** Appends to a unit's journal. */
  readonly log: (unit: string, message: string) => void;
  /** True once units may no longer request jobs. */
  readonly isEnding: () => boolean;
  readonly mayStart: SupervisorOptions["mayStart"];
  /** Called when a unit's job finishes. */
  readonly onEnd: (unit: string, result: JobResult) => void;
}

/** Submits jobs to the engine for callers and units, and logs them to the journal. */
export class JobRequests {
  readonly #options: JobRequestsOptions;
  readonly #engine: JobEngine;

  constructor(options: JobRequestsOptions) {
    const { units, handover, clock, log, mayStart, onEnd } = options;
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
      // A device job only waits and runs nothing, so it needs no permission.
      mayStart: (name, signal) => name.endsWith(".device") || permission(name, signal),
      onJobs: (jobs) => handover.jobs(jobs),
      onEnd,
    });
  }

  has(unit: string): boolean {
    return this.#engine.jobOf(unit) !== undefined;
  }

  /** True if the unit has a queued or running stop job. */
  willStop(unit: string): boolean {
    return this.#engine.jobOf(unit) === "stop";
  }

  /** True if a job will still start the unit. */
  willStart(unit: string): boolean {
    return this.#engine.willStart(unit);
  }

  /** True if the unit has a job from Restart= that is still in its stop phase. */
  isAutoRestarting(unit: string): boolean {
    return this.#engine.isAutoRestarting(unit);
  }

  pendingStart(unit: string): Promise<JobResult> | undefined {
    return this.#engine.pendingStart(unit);
  }

  /** Calls back once when no job is left. */
  whenNone(run: () => void): void {
    this.#engine.whenNone(run);
  }

  /** Handles a unit's state change. Returns true if the unit's job caused it. */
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

  /** Stops the engine and leaves its jobs for a successor. */
  abandon(): void {
    this.#engine.abandon();
  }

  /** Submits a caller's job and waits for its result. */
  async submit(type: JobType, name: string, options: JobOptions = {}): Promise<JobResult> {
    const { signal, mode, skip } = options;
    signal?.throwIfAborted();
    const problem = this.#misuseOf(type, name, mode);
    if (problem !== undefined) throw new SupervisorError("refused", problem);
    const submitted = this.#submit(type, name, mode, skip);
    if (!Array.isArray(submitted)) {
      const { reason, message } = submitted;
      this.#options.log(name, `Cannot queue ${type} job: ${message}.`);
      if (reason === "missing") return "missing";
      throw new SupervisorError(reason, `Cannot queue ${type} job for ${name}: ${message}`);
    }
    const ended = submitted[0] ?? Promise.resolve<JobResult>("done");
    const result = await abortable(ended, signal);
    // Save the state before returning, so that a successor sees it even if this process is killed.
    await this.#options.handover.sent();
    return result;
  }

  /** Submits a job triggered by a unit's state change. Returns false if it cannot be queued. */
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
    const submitted = refusal ? undefined : this.#submitSkippingUnloaded(type, name, mode);
    if (Array.isArray(submitted)) {
      // This job comes from Restart=, and the caller that started the unit relies on it.
      if (type === "restart") this.#engine.retryIfDenied(name);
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

  /** Stops a unit, and retries if a start job replaces the stop job before it finishes. */
  async stopWithRetry(entry: UnitEntry): Promise<void> {
    for (let stops = 0; stops < STOPS_MAX && isStoppable(entry); stops += 1) {
      const result = await this.submit("stop", entry.name).catch((): JobResult => "failed");
      if (result !== "canceled" || this.#options.isEnding()) return;
    }
  }

  /**
   * Stops all units that are up or about to start, in one transaction so that ordering applies. If
   * that forms a cycle, stops them one by one, ignoring dependencies where needed to break it.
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

  #submit(
    type: JobType,
    name: string,
    mode: JobMode | undefined,
    skip?: readonly string[],
  ): Promise<JobResult>[] | Refused {
    const clears = mode === "isolate" || mode === "flush";
    const others = clears ? this.#options.units.isolated() : [];
    return this.#engine.submit(type, [name], mode, others, skip);
  }

  /** Submits a job. A restart goes ahead without a required unit that has since been unloaded. */
  #submitSkippingUnloaded(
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

  /** Returns the reason why a mode is invalid for a job, if any. */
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

/** Devices cannot be stopped; they become inactive when unplugged. */
function isStoppable(entry: UnitEntry): boolean {
  return isUp(entry) && !entry.name.endsWith(".device");
}
