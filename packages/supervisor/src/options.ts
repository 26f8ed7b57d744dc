import type { MachineSpecifiers } from "@flotilla/units";
import type { Clock } from "./clock.js";
import type { EmergencyAction } from "./emergency-actions.js";
import type { PreparationHook } from "./preparation/hook.js";
import type { Runtime } from "./runtime.js";

/** How much of the units' output is kept on disk. */
export interface JournalSettings {
  /** A unit's journal file is closed at this size, in bytes (10 MB by default). */
  readonly segmentBytesMax?: number;
  /** A file is also closed when its first entry is this old. Default 30 days. */
  readonly segmentMsMax?: number;
  /** Files kept for each unit, the open one included (11 by default). */
  readonly segmentsMax?: number;
  /**
   * The number of journals kept for unloaded units, newest first. Default 256. It can be exceeded
   * for a minute.
   */
  readonly unloadedMax?: number;
  /**
   * The size of all journals together, in bytes. Beyond it, the largest loses its oldest file. Default:
   * a tenth of their file system.
   */
  readonly totalBytesMax?: number;
}

/** Options for {@link createSupervisor}. */
export interface SupervisorOptions {
  /** Runs the units' processes; the supervisor disposes of it in `shutdown()`. */
  readonly runtime: Runtime;
  /**
   * The directory for journals (`journal/UNIT/`). Created if missing. One supervisor can use it at
   * a time.
   */
  readonly directory: string;
  /** Values of specifiers in place of the machine's own, such as `{ H: "node-1" }`. */
  readonly specifiers?: MachineSpecifiers;
  readonly journal?: JournalSettings;
  /** The variables that PassEnvironment= can pass on, such as `process.env`; none by default. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /**
   * Variables that every command gets, unless its unit sets them. If given, they also stand in for a missing
   * `/etc/environment`. A container gets them only if its unit names them or that file.
   */
  readonly machineEnvironment?: Readonly<Record<string, string>>;
  /**
   * Units that count as active without being loaded, such as the host's `docker.service`, in
   * addition to the boot targets. An object's `has` method is called on each lookup.
   */
  readonly activeUnits?: readonly string[] | { has(unit: string): boolean };
  /**
   * Called before every start of an inactive unit, whatever triggered it. Use it to record
   * elsewhere that the unit runs here. If it denies the start or does not answer within 30 s, the
   * unit stays inactive and the job's result is `refused`. `signal` aborts when the answer is no
   * longer needed.
   */
  readonly mayStart?: (unit: string, signal: AbortSignal) => boolean | Promise<boolean>;
  /**
   * Run in this order before a service starts, while it is `activating (preparing)`. Container units
   * need one that provides their image; without any hooks they are refused.
   */
  readonly hooks?: readonly PreparationHook[];
  /**
   * Performs FailureAction=, SuccessAction=, StartLimitAction= and JobTimeoutAction=, such as
   * exiting or rebooting. If absent, journals report these settings as not enforced.
   */
  readonly onEmergencyAction?: (action: EmergencyAction) => void;
  /**
   * Called when writes to a unit's journal start to fail, for example on a full disk. Output is
   * lost until they succeed again.
   */
  readonly onJournalLoss?: (unit: string, error: unknown) => void;
  /**
   * Called after each attempt to delete old logs, which is retried if it fails. `task` follows "cannot", and
   * `error` is undefined after a success. It must not throw.
   */
  readonly onTaskOutcome?: (task: string, error: unknown) => void;
  /** The time after which `shutdown()` kills units that have not stopped. Default 120 s. */
  readonly shutdownTimeoutMs?: number;
  /**
   * The random source in [0, 1) for RandomizedDelaySec= and RuntimeRandomizedExtraSec=. Default
   * `Math.random`.
   */
  readonly random?: () => number;
  /** The machine's clock by default. */
  readonly clock?: Clock;
}
