import type { Finding } from "./doctor.js";

/** What a unit takes of its machine; amounts that the machine cannot tell are absent. */
export interface UnitUsage {
  readonly unit: string;
  readonly active: string;
  /** Since it was started, microseconds. */
  readonly cpuUsec?: number;
  readonly memoryBytes?: number;
  readonly tasks?: number;
}

/** How a machine is, as it says itself. */
export interface MachineReport {
  readonly machine: string;
  readonly name: string;
  readonly version: string;
  /** How far its clock is ahead of the node's that was asked, milliseconds. */
  readonly clockAheadMs: number;
  readonly cpus: number;
  /** Of the last minute. */
  readonly load: number;
  readonly memory: { readonly totalBytes: number; readonly freeBytes: number };
  /** Where its data directory lies. */
  readonly disk: {
    readonly path: string;
    readonly totalBytes: number;
    readonly freeBytes: number;
  };
  /** What units can be limited in: cpu, memory, pids; none without cgroups. */
  readonly cgroups: readonly string[];
  /** The store answers it. */
  readonly store: boolean;
  /** Addresses of store members that it cannot connect to. */
  readonly unreachable: readonly string[];
  /** Its own certificates, and until when they hold, milliseconds since 1970. */
  readonly certificates: readonly {
    readonly file: string;
    readonly expiresAt: number;
    /** Present if it renews itself: the time by which that should have happened. */
    readonly renewBy?: number;
  }[];
  readonly units: readonly UnitUsage[];
  /** Listeners on the network that lack authentication or encryption. Absent on older machines. */
  readonly exposedListeners?: readonly {
    /** The listener's option, such as `listen-client`. */
    readonly option: string;
    /** It accepts callers without authentication. */
    readonly open: boolean;
    readonly problem: string;
    readonly hint: string;
  }[];
  /** The daemon's `FLOTILLA_*` variables that set nothing. Absent on older machines. */
  readonly unknownVariables?: readonly { readonly name: string; readonly suggestion?: string }[];
  /** Results of the machine's own checks. Present only in the reports that `doctor` collects. */
  readonly findings?: readonly Finding[];
}

/** What the cluster's machines say of themselves. */
export interface Reports {
  readonly reports: readonly MachineReport[];
  /** Machines that did not answer, and why. */
  readonly silent: readonly {
    readonly machine: string;
    readonly name: string;
    readonly reason: string;
  }[];
}
