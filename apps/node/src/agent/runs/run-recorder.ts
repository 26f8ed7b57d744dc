import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { RunReport } from "../../state/kinds/runs.js";
import { conditionsOf } from "../../state/ordering/start-conditions.js";
import { asInterrupted, INTERRUPTED } from "../../state/runs/interrupted-run.js";
import {
  launchOf as currentLaunch,
  hashOfLaunch,
  hasRecordedRuns,
  isSameRun,
  timedRunOf,
} from "../../state/runs/launch.js";
import { recordedRunOf } from "../../state/runs/run-record.js";
import { reportOf, startOf } from "../../state/runs/stored-run.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { exitCodeOf, staysDown, unitStatus } from "../host/unit-status.js";
import { gaveUp } from "../status/gave-up.js";
import { wasInterrupted } from "./interruption.js";
import type { RunLog } from "./run-log.js";

/** How a launch has ended. */
export type Exit = NonNullable<RunReport["exit"]>;

/** The parts of the daemon that {@link RunRecorder} uses. */
export interface RunRecorderOptions {
  readonly runs: RunLog;
  readonly machineId: string;
  readonly view: ClusterView;
  readonly supervisor: LocalSupervisor;
  /** Returns the launch that the agent has started a unit for. */
  readonly launchOf: (unit: string) => string | undefined;
  /** Returns the file of a loaded unit. */
  readonly parsed: (unit: string) => ParsedUnit | undefined;
}

/**
 * Records how batch jobs, single runs, and the containers of `compose` and `run` start and end, so that no
 * reboot or move repeats one that has finished. `GroupJobs` covers the jobs of a group of units.
 */
export class RunRecorder implements Disposable {
  readonly #options: RunRecorderOptions;
  readonly #stopListening: () => void;

  constructor(options: RunRecorderOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#observe(status));
  }

  /** Records the units that were adopted, which may have ended while no flotillad ran, and the lost ones. */
  observeAll(): void {
    const { runs, supervisor } = this.#options;
    for (const status of supervisor.list()) this.#observe(status);

    for (const [unit, run] of runs.entries()) {
      const status = run.endsWithMachine ? unitStatus(supervisor, unit) : undefined;
      const isLost = run.endsWithMachine && (status === undefined || staysDown(status));
      if (isLost) runs.setProgress(unit, asInterrupted(run));
    }
  }

  /** Returns this machine's record of a launch. */
  recordOf(unit: string, launch: string | undefined): RunReport | undefined {
    const run = this.#own(unit);
    return run?.launch === launch ? run : undefined;
  }

  /** Returns how a launch has ended, here or on another machine, if it must not be started again. */
  exitOf(unit: string, launch: string, parsed: ParsedUnit): Exit | undefined {
    // A one-off's file changes only with the version of a secret, which must not repeat its command.
    const outlastsFile = parsed.isOneOff || this.#isTimed(unit, launch);
    const runs = this.#known(unit).filter((run) =>
      outlastsFile ? isSameRun(run.launch, launch) : run.launch === launch,
    );
    const exit = runs.find((run) => run.exit)?.exit;
    return exit ?? (runs.length > 0 && startsOnce(parsed) ? INTERRUPTED : undefined);
  }

  /** Tells whether this machine has started a launch's run. The cluster's record may not have that yet. */
  hasStarted(unit: string, launch: string): boolean {
    const own = this.#options.runs.get(unit);
    return own !== undefined && isSameRun(own.launch, launch);
  }

  /** Makes an exit the status of a unit that the agent does not start. */
  restore(unit: string, launch: string, exit: Exit): void {
    const { runs, supervisor } = this.#options;
    const known = this.#known(unit).find((run) => isSameRun(run.launch, launch));
    runs.setProgress(unit, { ...startOf(known), launch, exit });
    supervisor.control?.(unit)?.restoreExit(exit);
  }

  /** Call this before each start. Returns true if it has recorded the start of a command that runs only once. */
  beforeStart(unit: string): boolean {
    const { runs, machineId, launchOf, parsed } = this.#options;
    const launch = launchOf(unit);
    const file = parsed(unit);
    if (launch === undefined || file === undefined) return false;

    const isTimed = this.#isTimed(unit, launch);
    const isJob = isTimed || (hasRecordedRuns(file) && isOneshot(file));
    if (!(isJob || file.isOneOff) || resumes(file, isJob)) return false;
    runs.setProgress(unit, { launch, machine: machineId, endsWithMachine: true });
    return true;
  }

  /** Call this with the hash of a unit's file when it is loaded or stopped, and without when it is unloaded. */
  loaded(unit: string, hash: string | undefined): void {
    const { runs, view, machineId, launchOf, parsed } = this.#options;
    const run = runs.get(unit);
    if (run === undefined) return;
    const { launch, exit, endsWithMachine } = run;

    if (endsWithMachine && launchOf(unit) === undefined) {
      // A drain or a pause only postpones the run.
      const isShuttingDown = view.machines.get(machineId)?.value.schedulable === false;
      runs.setProgress(unit, isShuttingDown ? asInterrupted(run) : { ...startOf(run), launch });
    }
    if (hash === undefined) {
      // Each one-off has a new name, so their entries would pile up.
      if (!unit.includes("@") && !view.desired.has(unit)) runs.set(unit, undefined);
    } else if (exit && hashOfLaunch(launch) !== hash && !parsed(unit)?.isOneOff) {
      // A version that was rolled back has the same launch if it is deployed again.
      runs.setProgress(unit, { launch });
    }
  }

  /** Tells whether a container has finished, so that no other machine must try it. */
  hasFinished(unit: string): boolean {
    const { supervisor, parsed } = this.#options;
    const status = unitStatus(supervisor, unit);
    const file = parsed(unit);
    if (status === undefined || file === undefined || !followsDocker(file)) return false;
    return this.#exitOf(status, file, false) !== undefined;
  }

  [Symbol.dispose](): void {
    this.#stopListening();
  }

  #isTimed(unit: string, launch: string): boolean {
    const { view } = this.#options;
    const isCurrent = launch === currentLaunch(view, unit, hashOfLaunch(launch));
    return isCurrent && timedRunOf(view, unit) !== undefined;
  }

  #known(unit: string): RunReport[] {
    return [this.#own(unit), this.#recorded(unit)].flatMap((run) => run ?? []);
  }

  #recorded(unit: string): RunReport | undefined {
    const run = recordedRunOf(this.#options.view, unit);
    return run && reportOf(run);
  }

  /** Returns this machine's record, unless it is of an interruption that another machine has resumed. */
  #own(unit: string): RunReport | undefined {
    const own = this.#options.runs.get(unit);
    const recorded = own?.exit?.interrupted ? this.#recorded(unit) : undefined;
    if (own === undefined || recorded?.launch !== own.launch) return own;

    const isElsewhere = recorded.machine !== undefined && recorded.machine !== own.machine;
    return isElsewhere && recorded.exit === undefined ? undefined : own;
  }

  #observe(status: UnitStatus): void {
    const { runs, machineId, launchOf, parsed } = this.#options;
    const { name, mainPid, hasFinished, isSettingUp, active, startedAt } = status;
    if (active === "failed" && !hasFinished) this.#withdrawStart(name);

    const isRunning = mainPid > 0 && !isSettingUp && active !== "deactivating";
    const launch = isRunning || hasFinished ? launchOf(name) : undefined;
    const file = launch === undefined ? undefined : parsed(name);
    if (launch === undefined || file === undefined) return;
    const isTimed = this.#isTimed(name, launch);
    if (!isTimed && !hasRecordedRuns(file)) return;

    const known = this.recordOf(name, launch);
    const exit = this.#exitOf(status, file, isTimed);
    // The supervisor repeats an exit that it was given, but knows nothing else about that run.
    if (exit !== undefined && known?.exit?.code === exit.code) return;

    const isJob = isTimed || isOneshot(file);
    const endsWithMachine = !resumes(file, isJob);
    const start = { launch, machine: machineId, ...(startedAt && { startedAt }) };
    // Most starts need no record. One that repeats a launch replaces its exit: `flotilla restart` does.
    const hasWaited = conditionsOf(file.model).length > 0;
    if (exit !== undefined) runs.setProgress(name, { ...start, exit });
    else if (!isRunning) return;
    else if (endsWithMachine) runs.setProgress(name, { ...start, endsWithMachine });
    else if (isJob) runs.setProgress(name, start);
    else if (known || file.isOneOff || hasWaited) runs.setProgress(name, { launch });
  }

  /** A command that could not be prepared has not run, and another machine may try it. */
  #withdrawStart(unit: string): void {
    const { runs } = this.#options;
    const run = runs.get(unit);
    if (run?.endsWithMachine && !run.startedAt) runs.setProgress(unit, { launch: run.launch });
  }

  /** Returns how a unit has ended, unless it is going to start again. */
  #exitOf(status: UnitStatus, file: ParsedUnit, isTimed: boolean): Exit | undefined {
    const { view, parsed } = this.#options;
    const { hasFinished, active, stateChangedAt: at } = status;
    const { model } = file;
    if (!hasFinished || model === undefined) return undefined;
    // A job whose Restart= asks for another attempt gets it from the cluster.
    if ((isTimed || !followsDocker(file)) && gaveUp(status, model)) return undefined;

    const exit = { code: exitCodeOf(status), failed: active === "failed", at };
    const pod = model.container?.pod && parsed(model.container.pod.unit)?.model;
    if (!wasInterrupted(status, model, pod, view)) return exit;
    return resumes(file, isTimed || isOneshot(file)) ? undefined : { ...exit, interrupted: true };
  }
}

function isOneshot({ model }: ParsedUnit): boolean {
  return model?.service?.type === "oneshot" && !model.service.remainAfterExit;
}

function followsDocker({ model, isComposeService, isOneOff }: ParsedUnit): boolean {
  return model?.container !== undefined && (isComposeService === true || isOneOff === true);
}

/** Tells whether a unit starts again after its machine has interrupted it. A job needs a restart policy. */
function resumes({ model, isOneOff, forbidsRestart }: ParsedUnit, isJob: boolean): boolean {
  return model?.service?.restart !== "no" || !(isJob || isOneOff || forbidsRestart);
}

/** As in Docker, a one-off without a restart policy is not started again even if it was interrupted. */
export function startsOnce({ isOneOff, model }: ParsedUnit): boolean {
  return isOneOff === true && model?.service?.restart === "no";
}
