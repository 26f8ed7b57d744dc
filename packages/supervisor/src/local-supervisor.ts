import type { ExecCommand } from "@flotilla/units";
import type { ProcessExit, UnhandledSignal } from "./runtime.js";
import type { ExecOptions, JobOptions, JobResult, Supervisor } from "./types.js";

/** Direct access to a service's processes and to its container's files. */
export interface ServiceControl {
  /** Returns the host PIDs of its processes. */
  pids(): Promise<readonly number[]>;
  /**
   * Sends a signal such as `SIGHUP` to its main process. Resolves to false if it has none. By
   * default, a container's PID 1 without a handler ignores it.
   */
  signal(signal: string, unhandled?: UnhandledSignal): Promise<boolean>;
  /** Replaces TimeoutStopSec= until the current run ends. */
  setStopTimeout(ms: number): void;
  /**
   * Gives an inactive service the exit status of a run that this supervisor did not see, such as one
   * before a reboot. No command runs.
   */
  restoreExit(exit: { readonly code: number; readonly failed: boolean }): void;
  /**
   * Calls `work` with the PID of the container's first process. A stopped container is mounted for
   * that time, and its next start waits. Throws `conflict` while it is starting or stopping.
   */
  withContainer<T>(signal: AbortSignal, work: (pid: number) => Promise<T>): Promise<T>;
}

/** The supervisor that `createSupervisor` returns, with the methods that only it supports. */
export interface LocalSupervisor extends Supervisor {
  /**
   * Returns the result of the unit's start job, such as an adopted one, or undefined if it has none.
   * Unlike `start`, it queues nothing. Absent over systemd.
   */
  pendingStart?(name: string): Promise<JobResult> | undefined;
  /** Runs ExecReload=; `invalid` when the unit is not active. */
  reload(name: string, options?: JobOptions): Promise<JobResult>;
  /**
   * Starts a unit and its dependencies, and stops all other units except slices and those with
   * IgnoreOnIsolate=yes. Throws `refused` unless the unit has AllowIsolate=yes.
   */
  isolate(name: string, options?: { readonly signal?: AbortSignal }): Promise<JobResult>;
  /**
   * Runs a command with an active service's user, environment, limits and container. Resolves to
   * its exit status, or to undefined if the service is not running.
   */
  exec(name: string, command: ExecCommand, options: ExecOptions): Promise<ProcessExit | undefined>;
  /** Returns undefined unless the unit is a loaded service. Absent over systemd. */
  control?(name: string): ServiceControl | undefined;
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
   * Returns the loaded units that stop when this one stops, through explicit or implicit
   * dependencies. For example, a unit that needs a path depends on its mount.
   */
  stopsWith(name: string): readonly string[];
  /**
   * Closes this supervisor and leaves its units running for the next one with the same runtime
   * directory. If the runtime does not support adoption, it acts as `shutdown()`.
   */
  detach(): Promise<void>;
}
