import type { MachineSpecifiers } from "@flotilla/units";
import type { Clock } from "./clock.js";
import type { EmergencyAction } from "./emergency-actions.js";
import type { PreparationHook } from "./preparation/hook.js";
import type { Runtime } from "./runtime.js";

/** How much of the units' output is kept on disk. */
export interface JournalSettings {
  /** A unit's journal file is closed at this size, in bytes (8 MiB by default). */
  readonly segmentBytesMax?: number;
  /** And when its first entry is this old (30 days by default). */
  readonly segmentMsMax?: number;
  /** Files kept for each unit, the open one included (2 by default). */
  readonly segmentsMax?: number;
  /** Journals kept of units that are no longer loaded, the newest (256 by default); there may be more for a minute. */
  readonly unloadedMax?: number;
}

/** What {@link createSupervisor} needs. */
export interface SupervisorOptions {
  /** Runs the units' processes; the supervisor disposes of it in `shutdown()`. */
  readonly runtime: Runtime;
  /** Holds the journals (`journal/UNIT/`). Made when absent; one supervisor at a time. */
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
   * Units beside the well-known targets that are known to be active without being loaded, such as
   * `docker.service` of the host: requiring them is no error. What has `has` is asked each time.
   */
  readonly activeUnits?: readonly string[] | { has(unit: string): boolean };
  /**
   * Asked before a unit leaves its rest, whatever starts it: a caller, another unit or itself. It is for those who
   * have to tell others first that it runs here, and is called again for each start. Where the answer is no, or there
   * is none within 30 s, the unit stays as it is and the job ends as `refused`. `signal` aborts once nobody waits for
   * the answer any more.
   */
  readonly mayStart?: (unit: string, signal: AbortSignal) => boolean | Promise<boolean>;
  /**
   * Run in this order before a service starts, while it is `activating (preparing)`. Container units
   * need one that provides their image; without any hooks they are refused.
   */
  readonly hooks?: readonly PreparationHook[];
  /**
   * Does what FailureAction=, SuccessAction=, StartLimitAction= and JobTimeoutAction= ask for: ends the supervisor, or
   * its machine. Without it the units' journals say that nobody does.
   */
  readonly onEmergencyAction?: (action: EmergencyAction) => void;
  /**
   * Told when a unit's journal begins to fail, on a full disk, say: what the unit writes is lost until there is room.
   */
  readonly onJournalLoss?: (unit: string, error: unknown) => void;
  /** After this `shutdown()` kills what has not stopped by itself (120 s by default). */
  readonly shutdownTimeoutMs?: number;
  /** Where RandomizedDelaySec= and RuntimeRandomizedExtraSec= take their chance from, from 0 up to 1 (`Math.random` by default). */
  readonly random?: () => number;
  /** The machine's clock by default. */
  readonly clock?: Clock;
}
