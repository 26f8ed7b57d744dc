import type { Diagnostic } from "@flotilla/units";

export type LoadState = "loaded" | "not-found" | "bad-setting" | "error" | "masked";
export type ActiveState =
  | "active"
  | "reloading"
  | "inactive"
  | "failed"
  | "activating"
  | "deactivating";
export type ServiceSubState =
  | "dead"
  /** Preparation hooks are running. systemd has no such state. */
  | "preparing"
  | "condition"
  | "start-pre"
  | "start"
  | "start-post"
  | "running"
  | "exited"
  | "reload"
  | "stop"
  | "stop-watchdog"
  | "stop-sigterm"
  | "stop-sigkill"
  | "stop-post"
  | "final-watchdog"
  | "final-sigterm"
  | "final-sigkill"
  | "failed"
  | "auto-restart";
export type MountSubState =
  | "dead"
  | "mounting"
  | "mounting-done"
  | "mounted"
  | "remounting"
  | "remounting-sigterm"
  | "remounting-sigkill"
  | "unmounting"
  | "unmounting-sigterm"
  | "unmounting-sigkill"
  | "failed";
export type SwapSubState =
  | "dead"
  | "activating"
  | "activating-done"
  | "active"
  | "deactivating"
  | "deactivating-sigterm"
  | "deactivating-sigkill"
  | "failed";
/** SubState of any unit: those of targets are "dead" and "active", those of timers and paths more. */
export type UnitSubState =
  | ServiceSubState
  | MountSubState
  | SwapSubState
  | "active"
  | "waiting"
  | "elapsed"
  | "listening"
  /** Of a device that is there. */
  | "plugged"
  /** Of a socket, while its commands run; `start-pre`, `start-post` and `stop-post` are others. */
  | "stop-pre";
/** systemd's Result= of a service. */
export type ServiceResult =
  | "success"
  | "resources"
  | "protocol"
  | "timeout"
  | "exit-code"
  | "signal"
  | "core-dump"
  | "watchdog"
  | "start-limit-hit"
  /** Of a path: the start limit of the unit that it starts. */
  | "unit-start-limit-hit"
  /** Of a socket. */
  | "service-start-limit-hit"
  | "trigger-limit-hit"
  /** Of an automount: the start limit of its mount; and that somebody else has taken it away. */
  | "mount-start-limit-hit"
  | "unmounted"
  | "oom-kill"
  | "exec-condition";
/** How a job ended. */
export type JobResult =
  | "done"
  | "canceled"
  | "timeout"
  | "failed"
  | "dependency"
  /** A unit that it requires is not loaded: nothing was begun. */
  | "missing"
  | "skipped"
  | "invalid"
  /** An Assert…= of the unit does not hold. */
  | "assert"
  /** Whoever owns the supervisor did not let it start: see `mayStart` of `SupervisorOptions`. */
  | "refused";

/**
 * How a request goes with the jobs that are queued already, and what follows from it: as `--job-mode=` of
 * systemctl(1).
 *
 * - `replace`, the default: jobs that contradict it are canceled
 * - `fail`: it is refused (`conflict`) where there are such
 * - `replace-irreversibly`: and nothing that contradicts it is taken until it is over
 * - `isolate`: everything else stops; for a start alone
 * - `flush`: every other job is canceled
 * - `ignore-requirements`: nothing but the unit itself; `ignore-dependencies`: without waiting for others, too
 * - `triggering`: with the timers, paths and sockets that would start it again; for a stop alone
 */
export type JobMode =
  | "replace"
  | "fail"
  | "replace-irreversibly"
  | "isolate"
  | "flush"
  | "ignore-dependencies"
  | "ignore-requirements"
  | "triggering";

/** How a job is asked for. */
export interface JobOptions {
  /** Ends the waiting alone: the job goes on. */
  readonly signal?: AbortSignal;
  readonly mode?: JobMode;
}

/** The health check of a container: the unit's Health…= keys over the image's. Times are milliseconds. */
export interface ContainerHealthCheck {
  readonly argv: readonly string[];
  /** The command is the image's, so the unit's variables are not replaced in it. */
  readonly isFromImage: boolean;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly startPeriodMs: number;
  readonly retries: number;
  /** An unhealthy container is to be restarted. */
  readonly restarts: boolean;
}

/** The latest time that a unit's health checks found it unhealthy. */
export interface HealthFailure {
  /** The check and its error. */
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** Restarts by health checks since this supervisor loaded the unit. */
  readonly restarts: number;
}

/** A unit as `systemctl show` would tell it. Times are milliseconds since the epoch. */
export interface UnitStatus {
  readonly name: string;
  readonly description: string;
  readonly load: LoadState;
  readonly active: ActiveState;
  readonly sub: UnitSubState;
  readonly result: ServiceResult;
  readonly mainPid: number;
  readonly statusText: string;
  /** ERRNO= of sd_notify(3): the error that the service told of, by its number in errno(3). */
  readonly statusErrno?: number;
  readonly exitCode?: number;
  readonly exitSignal?: string;
  readonly restarts: number;
  /** In `failed` or `inactive`: the unit restarts by itself, `auto-restart` follows at once. */
  readonly willRestart?: boolean;
  readonly stateChangedAt: number;
  /** Of a timer: when it elapses next. */
  readonly nextTriggerAt?: number;
  readonly memoryBytes?: number;
  readonly tasks?: number;
  readonly cpuUsec?: number;
  readonly diagnostics: readonly Diagnostic[];
  /** The digest of the image of a container unit's latest run. */
  readonly imageDigest?: string;
  /** The address of that run on the container network, if it has one. */
  readonly address?: string;
  /** The health check of that run. The supervisor's owner runs it, with `exec`. */
  readonly healthCheck?: ContainerHealthCheck;
  /** See `LocalSupervisor.reportUnhealthy`. */
  readonly healthFailure?: HealthFailure;
  /** The template that it was made of for one connection (Accept=yes); it goes when that is over. */
  readonly ofTemplate?: string;
}

/** One line of a unit's journal. */
export interface JournalEntry {
  /** Grows by one with each entry of a unit; resume with `afterCursor`. */
  readonly cursor: number;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly unit: string;
  readonly source: "stdout" | "stderr" | "supervisor";
  readonly identifier: string;
  readonly pid: number;
  /** syslog's: 0 (emergency) to 7 (debug); 3 is an error, 4 a warning, 6 information. */
  readonly priority: number;
  readonly message: string;
  /** LogExtraFields= of the unit. */
  readonly fields?: Readonly<Record<string, string>>;
}

export interface JournalOptions {
  /** The last so many entries; all kept when absent. */
  readonly lines?: number;
  readonly afterCursor?: number;
  readonly sinceMs?: number;
  /** Only entries of this priority and more important ones, which have lower numbers. */
  readonly priority?: number;
  /** Go on with new entries until `signal` aborts. */
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}

/** One machine's units. `createSupervisor(options)` makes it. */
export interface Supervisor extends AsyncDisposable {
  /** Adds or replaces a unit's definition. A running unit keeps running on the old one until restarted. */
  load(name: string, content: string): Promise<UnitStatus>;
  /**
   * Stops the unit if needed and forgets it, its journal kept until rotated. Rejects with `conflict` for a
   * mount or swap that is in use: it stays, active and loaded.
   */
  unload(name: string): Promise<void>;
  /** Starts with everything it requires and wants; resolves when the job ended. */
  start(name: string, options?: JobOptions): Promise<JobResult>;
  stop(name: string, options?: JobOptions): Promise<JobResult>;
  restart(name: string, options?: JobOptions): Promise<JobResult>;
  /** Clears `failed` and the start limit. */
  resetFailed(name: string): void;
  status(name: string): Promise<UnitStatus | undefined>;
  /** Without resource usage: cheap. */
  list(): readonly UnitStatus[];
  journal(name: string, options?: JournalOptions): AsyncIterable<JournalEntry>;
  /** Every change of state, in order; returns how to stop listening. */
  onChange(listener: (status: UnitStatus) => void): () => void;
  /** Stops all units in reverse order and releases the runtime. */
  shutdown(): Promise<void>;
}

/** How a command is run beside a service. */
export interface ExecOptions {
  /** Kills it when it aborts. */
  readonly signal: AbortSignal;
  /** Path of a file or FIFO that it reads; there is nothing to read without. */
  readonly stdin?: string;
  /** Paths of files or FIFOs that it writes to; what it prints is dropped without. */
  readonly stdout?: string;
  readonly stderr?: string;
  /** In place of those three a terminal that nobody else has, and what kind it is ($TERM). */
  readonly terminal?: { readonly path: string; readonly kind: string };
  /** Called once it runs, with what sends it a signal such as `SIGINT`. */
  readonly onStarted?: (send: (signal: string) => void) => void;
  /** Called where it cannot be started, with the reason. */
  readonly onFailed?: (reason: string) => void;
}
