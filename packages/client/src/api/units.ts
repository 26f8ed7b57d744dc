import type { Departure } from "./machines.js";

/** What is wanted of a unit: only kept, on a machine, or running there. */
export type DesiredState = "inactive" | "loaded" | "launched";

/** A unit as the cluster has it. */
export interface UnitInfo {
  readonly name: string;
  /** SHA-1 of the unit file, hex (fleet's way). */
  readonly hash: string;
  readonly desired: DesiredState;
  /** Where the cluster has got to with it; absent for global units, as in fleet. */
  readonly current?: DesiredState;
  readonly description: string;
  readonly global: boolean;
  /** Machine ID it is scheduled to. */
  readonly target?: string;
  /** Why it has no target, when it should have one. */
  readonly unplaced?: string;
  /** A batch unit that did its work, and is not to do it again; absent otherwise. */
  readonly finished?: boolean;
  /** The Compose project and service that the unit belongs to. */
  readonly compose?: { readonly project: string; readonly service: string };
}

/** A unit with its file and its states on machines. */
export interface UnitDetail extends UnitInfo {
  /** Byte-exact. */
  readonly content: string;
  readonly states: readonly UnitStateInfo[];
  /** What it waits for where it is loaded and was not started; absent where nothing is known to be missing. */
  readonly awaits?: string;
}

/** What a unit does on one machine. */
export interface UnitStateInfo {
  readonly name: string;
  readonly hash: string;
  readonly machine: string;
  readonly load: string;
  readonly active: string;
  readonly sub: string;
  readonly mainPid: number;
  readonly restarts: number;
  /** Milliseconds since the epoch. */
  readonly changedAt: number;
  /** Its machine has started it, whatever became of it; absent where it is only loaded. */
  readonly launched?: boolean;
  /** Of a unit with health checks; `unready` where it is well and not to be used for now. */
  readonly health?: "starting" | "healthy" | "unready" | "unhealthy";
  /** How its start ended, where that came to nothing: `dependency`, `canceled`, … */
  readonly notStarted?: string;
  /** The progress of the preparation phase, such as an image pull. */
  readonly progress?: string;
}

/** A unit file, and what is wanted of it. */
export interface PutUnit {
  /** Absent: only the desired state changes (404 where the unit and its template are unknown). */
  readonly content?: string;
  readonly desired: DesiredState;
  /** Take the content although another is there (else 409 `unit-differs`). */
  readonly replace?: boolean;
}

/** The unit as it is now. */
export interface PutUnitResult {
  readonly unit: UnitInfo;
  readonly created: boolean;
  readonly warnings: readonly string[];
}

/** How a restart ended: `done`, or what kept it; `triggered` where it is not waited for. */
export interface RestartResult {
  readonly machine: string;
  readonly result: string;
}

/** What a unit's machine knows of it, with its last lines. */
export interface UnitStatusReport {
  readonly machine: string;
  readonly ip: string;
  readonly name: string;
  readonly description: string;
  readonly load: string;
  readonly active: string;
  readonly sub: string;
  readonly result: string;
  readonly mainPid: number;
  readonly statusText: string;
  /** The error that the service told of, by its number in errno(3). */
  readonly statusErrno?: number;
  readonly exitCode?: number;
  readonly exitSignal?: string;
  readonly restarts: number;
  readonly changedAt: number;
  readonly memoryBytes?: number;
  readonly tasks?: number;
  readonly cpuUsec?: number;
  /** The digest of the image of a container unit's latest run. */
  readonly imageDigest?: string;
  /** The address of a running container on the container network. */
  readonly address?: string;
  /** The present result of the health checks of an active unit that has any. */
  readonly health?: "starting" | "healthy" | "unready" | "unhealthy";
  /** The latest time that its health checks found it unhealthy. */
  readonly healthFailure?: {
    /** The check and its error. */
    readonly reason: string;
    /** Milliseconds since the epoch. */
    readonly at: number;
    /** Restarts by health checks since the daemon loaded the unit. They do not count in the unit's `restarts`. */
    readonly restarts: number;
  };
  readonly journal: readonly JournalLine[];
}

/** A line that a unit wrote, or that its supervisor says of it. */
export interface JournalLine {
  readonly machine: string;
  readonly cursor: number;
  readonly timestamp: number;
  readonly unit: string;
  readonly source: "stdout" | "stderr" | "supervisor";
  readonly identifier: string;
  readonly pid: number;
  readonly message: string;
  /** 0 (emergency) to 7 (debug), as syslog's. */
  readonly priority: number;
  /** LogExtraFields= of the unit. */
  readonly fields?: Readonly<Record<string, string>>;
}

/** Why a unit is where it is, or nowhere, machine by machine. */
export interface Explanation {
  readonly unit: string;
  /** It runs on every machine that fits. */
  readonly global: boolean;
  readonly target?: string;
  readonly reason: string;
  /** The reason why it stays on its machine during a drain or a failure, such as a volume. */
  readonly stays?: string;
  readonly machines: readonly {
    readonly machine: string;
    readonly fits: boolean;
    readonly reasons: readonly string[];
    /** Among the machines that fit, 1 for the one that it would get. */
    readonly choice?: number;
    /** Units there, global ones counted. */
    readonly load: number;
  }[];
  /** The last five machines that the unit has left, newest first. Absent on older nodes. */
  readonly departures?: readonly Departure[];
}
