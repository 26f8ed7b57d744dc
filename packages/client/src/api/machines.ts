/** Whether a machine takes units, keeps those that it has, or gives them away. */
export type Availability = "active" | "cordoned" | "draining";

/** A machine that is alive. */
export interface MachineInfo {
  readonly id: string;
  readonly name: string;
  readonly ip: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** `http://host:port` of its API. */
  readonly api: string;
  readonly version: string;
  readonly availability: Availability;
  /** What units may ask for there together. */
  readonly capacity: MachineCapacity;
  /** CPU architecture as OCI names it, such as `amd64`. Absent on machines of the first release. */
  readonly architecture?: string;
  /** Features that units may require, such as `containers` and `secrets`. */
  readonly capabilities?: readonly string[];
}

/** A machine has no bound on what is absent. */
export interface MachineCapacity {
  /** In steps of a thousandth. */
  readonly cpus?: number;
  readonly memoryBytes?: number;
  readonly tasks?: number;
}

/** How many units may change their machine. */
export interface PostRebalance {
  /** 1 to 1,000. */
  readonly atMost: number;
}

/** Units that leave a machine for another, so that the cluster is evened out or packed. */
export interface Rebalancing {
  readonly moves: readonly {
    readonly unit: string;
    /** Machine IDs. */
    readonly from: string;
    readonly to: string;
  }[];
}

/** What a machine is to do with units from now on. */
export interface PutAvailability {
  /** A cordoned machine takes no more units; a draining one gives those away that it has, too. */
  readonly availability: Availability;
  /** While draining: units that may be on their way; 1 by default. */
  readonly atOnce?: number;
}

/** A machine that has been part of the cluster, is not running and has not been removed. */
export interface DownMachine {
  readonly id: string;
  readonly name: string;
  readonly ip: string;
  /** When the cluster noticed, in milliseconds since the epoch. Absent if that is unknown. */
  readonly since?: number;
}

/** Why a unit left a machine. `scheduler` covers constraints, preemption and rebalancing. */
export type DepartureCause =
  | "machine-down"
  | "machine-shutdown"
  | "drain"
  | "failure"
  | "unload"
  | "scheduler";

/** A machine that a unit has left. */
export interface Departure {
  /** The machine's ID. */
  readonly machine: string;
  readonly name: string;
  readonly cause: DepartureCause;
  /** The cause in words. */
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
}
