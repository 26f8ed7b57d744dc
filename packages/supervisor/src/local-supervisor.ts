import type { ExecCommand } from "@flotilla/units";
import type { ProcessExit } from "./runtime.js";
import type { ExecOptions, JobOptions, JobResult, Supervisor } from "./types.js";

/** What `createSupervisor` gives: the supervisor of this package, with what only it can do. */
export interface LocalSupervisor extends Supervisor {
  /** Runs ExecReload=; `invalid` when the unit is not active. */
  reload(name: string, options?: JobOptions): Promise<JobResult>;
  /**
   * Starts a unit with what it needs, and stops everything else that is loaded, but for slices and
   * units with IgnoreOnIsolate=yes. The unit has to have AllowIsolate=yes; throws `refused` if not.
   */
  isolate(name: string, options?: { readonly signal?: AbortSignal }): Promise<JobResult>;
  /**
   * Runs a command in an active service's own surroundings: its user, environment, limits and
   * container. Resolves to how it ended, or undefined where no such service runs.
   */
  exec(name: string, command: ExecCommand, options: ExecOptions): Promise<ProcessExit | undefined>;
  /**
   * Records a failed health check in the unit's journal and status. `restarts` says that the caller is about
   * to restart the unit for it. Does nothing if the unit is not loaded. Absent over systemd.
   */
  reportUnhealthy?(
    name: string,
    failure: { readonly reason: string; readonly restarts: boolean },
  ): void;
  /** The newest definition of a loaded unit, as it was given to `load`. */
  content(name: string): string | undefined;
  /**
   * The loaded units that a stop of this one stops too, by what they say themselves or by what follows from
   * that: whoever needs a path needs its mount.
   */
  stopsWith(name: string): readonly string[];
  /**
   * Ends this supervisor and lets its units go on, for the next supervisor of the same runtime
   * directory. Over a runtime that keeps nothing it is `shutdown()`.
   */
  detach(): Promise<void>;
}
