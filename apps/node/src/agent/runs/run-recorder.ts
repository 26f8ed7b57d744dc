import { constants } from "node:os";
import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { RunReport } from "../../state/kinds/runs.js";
import { conditionsOf } from "../../state/ordering/start-conditions.js";
import {
  launchOf as currentLaunch,
  hashOfLaunch,
  isSameRun,
  timedRunOf,
} from "../../state/runs/launch.js";
import { hasBegun, recordedRunOf } from "../../state/runs/run.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unitStatus } from "../host/unit-status.js";
import { gaveUp } from "../status/gave-up.js";
import { wasInterrupted } from "./interruption.js";
import type { RunLog } from "./run-log.js";

/** How a launch has ended. */
export type Exit = NonNullable<RunReport["exit"]>;

/** Docker reports this code for a container that was running when its host went down. */
const INTERRUPTED: Exit = { code: 255, failed: true };

/** The parts of the daemon that {@link RunRecorder} uses. */
export interface RunRecorderOptions {
  readonly runs: RunLog;
  readonly view: ClusterView;
  readonly supervisor: LocalSupervisor;
  /** Returns the launch that the agent has started a unit for. */
  readonly launchOf: (unit: string) => string | undefined;
  /** Returns the file of a loaded unit. */
  readonly parsed: (unit: string) => ParsedUnit | undefined;
}

/**
 * Records how the jobs of timers, and the containers of `compose` and `run`, start and end, so that a
 * reboot or a move repeats no command that has finished. Other units follow systemd, and start at each boot.
 */
export class RunRecorder implements Disposable {
  readonly #options: RunRecorderOptions;
  readonly #stopListening: () => void;

  constructor(options: RunRecorderOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#observe(status));
  }

  /** Records the units that were adopted, which may have ended while no flotillad ran. */
  observeAll(): void {
    for (const status of this.#options.supervisor.list()) this.#observe(status);
  }

  /** Returns this machine's record of a launch. */
  recordOf(unit: string, launch: string | undefined): RunReport | undefined {
    const run = this.#options.runs.get(unit);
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

  /** Tells whether a unit has run, here or on another machine, since it was last asked to start. */
  hasRun(unit: string, launch: string): boolean {
    const { runs, view } = this.#options;
    const own = runs.get(unit);
    return (own !== undefined && isSameRun(own.launch, launch)) || hasBegun(view, unit, launch);
  }

  /** Makes an exit the status of a unit that the agent does not start. */
  restore(unit: string, launch: string, exit: Exit): void {
    this.#options.runs.set(unit, { launch, exit });
    this.#options.supervisor.control?.(unit)?.restoreExit(exit);
  }

  /** Call this before each start. The start must wait for the promise, if there is one. */
  beforeStart(unit: string): Promise<void> | undefined {
    const { runs, launchOf, parsed } = this.#options;
    const launch = launchOf(unit);
    const file = parsed(unit);
    if (launch === undefined || file === undefined || !startsOnce(file)) return undefined;
    runs.set(unit, { launch });
    return runs.synced();
  }

  /** Call this with the hash of a unit's file when it is loaded, and without when it is unloaded. */
  loaded(unit: string, hash: string | undefined): void {
    const { runs, view, parsed } = this.#options;
    const { launch, exit } = runs.get(unit) ?? {};
    if (launch === undefined) return;
    if (hash === undefined) {
      // Each one-off has a new name, so their entries would pile up.
      if (!unit.includes("@") && !view.desired.has(unit)) runs.set(unit, undefined);
    } else if (exit && hashOfLaunch(launch) !== hash && !parsed(unit)?.isOneOff) {
      // A version that was rolled back has the same launch if it is deployed again.
      runs.set(unit, { launch });
    }
  }

  /** Tells whether a container has finished, so that no other machine must try it. */
  hasFinished(unit: string): boolean {
    const { supervisor, parsed } = this.#options;
    const status = unitStatus(supervisor, unit);
    return status !== undefined && this.#containerExit(status, parsed(unit)) !== undefined;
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
    const { runs, view } = this.#options;
    return [runs.get(unit), recordedRunOf(view, unit)].flatMap((run) => run ?? []);
  }

  #observe(status: UnitStatus): void {
    const { runs, launchOf, parsed } = this.#options;
    const { name, mainPid, hasFinished, isSettingUp, active } = status;
    const isRunning = mainPid > 0 && !isSettingUp && active !== "deactivating";
    const launch = isRunning || hasFinished ? launchOf(name) : undefined;
    const file = launch === undefined ? undefined : parsed(name);
    if (launch === undefined || file === undefined) return;
    const isTimed = this.#isTimed(name, launch);
    if (!isTimed && !file.isComposeService && !file.isOneOff) return;
    const exit = isTimed ? this.#timedExit(status, file) : this.#containerExit(status, file);
    const known = this.recordOf(name, launch);
    // Most starts need no record. One that repeats a launch replaces its exit: `flotilla restart` does.
    const isNeeded = known || file.isOneOff || conditionsOf(file.model).length > 0;
    if (exit !== undefined) runs.set(name, { launch, exit });
    else if (isRunning && isNeeded) runs.set(name, { launch });
  }

  #containerExit(status: UnitStatus, file: ParsedUnit | undefined): Exit | undefined {
    const isRecorded = file?.model?.container && (file.isComposeService || file.isOneOff);
    return isRecorded ? this.#exitIn(status, file) : undefined;
  }

  /** A job whose Restart= asks for another attempt gets it from the cluster. */
  #timedExit(status: UnitStatus, file: ParsedUnit): Exit | undefined {
    return gaveUp(status, file.model) ? undefined : this.#exitIn(status, file);
  }

  #exitIn(status: UnitStatus, file: ParsedUnit): Exit | undefined {
    const { view, parsed } = this.#options;
    const { hasFinished, exitCode, exitSignal, active } = status;
    const { model } = file;
    if (!hasFinished || model === undefined) return undefined;

    const pod = model.container?.pod && parsed(model.container.pod.unit)?.model;
    if (wasInterrupted(status, model, pod, view) && !startsOnce(file)) return undefined;
    const code = exitCode ?? 128 + (constants.signals[exitSignal as NodeJS.Signals] ?? 0);
    return { code, failed: active === "failed" };
  }
}

/** As in Docker, a one-off without a restart policy is not started again even if it was interrupted. */
export function startsOnce({ isOneOff, model }: ParsedUnit): boolean {
  return isOneOff === true && model?.service?.restart === "no";
}
