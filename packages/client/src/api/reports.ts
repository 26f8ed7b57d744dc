import type { Finding } from "./doctor.js";

/** A unit's resource usage. Values that the machine cannot measure are absent. */
export interface UnitUsage {
  readonly unit: string;
  readonly active: string;
  /** The CPU time since the unit started, in microseconds. */
  readonly cpuUsec?: number;
  readonly memoryBytes?: number;
  readonly tasks?: number;
}

/** A machine's report of its own status. */
export interface MachineReport {
  readonly machine: string;
  readonly name: string;
  readonly version: string;
  /** How far its clock is ahead of the responding node's, in milliseconds. */
  readonly clockAheadMs: number;
  readonly cpus: number;
  /** The one-minute load average. */
  readonly load: number;
  readonly memory: { readonly totalBytes: number; readonly freeBytes: number };
  /** The file system that holds its data directory. */
  readonly disk: {
    readonly path: string;
    readonly totalBytes: number;
    readonly freeBytes: number;
  };
  /**
   * The cgroup controllers available for limiting units: cpu, memory, pids. Empty without cgroups.
   */
  readonly cgroups: readonly string[];
  /** Whether the machine can reach the store. */
  readonly store: boolean;
  /** Addresses of store members that it cannot connect to. */
  readonly unreachable: readonly string[];
  /** The machine's certificates and their expiry times, in milliseconds since the epoch. */
  readonly certificates: readonly {
    readonly file: string;
    readonly expiresAt: number;
    /** Present if it renews itself: the time by which that should have happened. */
    readonly renewBy?: number;
  }[];
  readonly units: readonly UnitUsage[];
  /** Listeners on the network that lack authentication or encryption. Absent for a limited caller. */
  readonly exposedListeners?: readonly {
    /** The listener's option, such as `listen-client`. */
    readonly option: string;
    /** It accepts callers without authentication. */
    readonly open: boolean;
    readonly problem: string;
    readonly hint: string;
  }[];
  /** The daemon's `FLOTILLA_*` variables that set nothing. */
  readonly unknownVariables?: readonly { readonly name: string; readonly suggestion?: string }[];
  /** Results of the machine's own checks. Present only in the reports that `doctor` collects. */
  readonly findings?: readonly Finding[];
}

/** The status reports of the cluster's machines. */
export interface Reports {
  readonly reports: readonly MachineReport[];
  /** The machines that did not respond, with the reasons. */
  readonly silent: readonly {
    readonly machine: string;
    readonly name: string;
    readonly reason: string;
    /** Whether it answered that it cannot serve requests yet. */
    readonly isStarting?: boolean;
  }[];
}
