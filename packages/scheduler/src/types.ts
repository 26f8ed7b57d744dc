import type { FleetSection } from "@flotilla/units";

/** A unit's desired state, as in fleet: unscheduled, scheduled, or scheduled and running. */
export type DesiredState = "inactive" | "loaded" | "launched";

/** A machine's capacity or a unit's request. */
export interface Resources {
  /** Thousandths of a CPU. */
  readonly cpu: number;
  /** Bytes. */
  readonly memory: number;
  /** Processes and threads. */
  readonly tasks: number;
}

/** A unit's resource requests. */
export interface UnitRequests extends Partial<Resources> {
  /**
   * A relative CPU share, as in CPUWeight=. It never excludes a machine, but counts towards the
   * machine's utilisation, with the maximum of 10,000 as one CPU.
   */
  readonly cpuWeight?: number;
}

/**
 * How to choose among machines that the unit prefers equally:
 *
 * - `least-units`: the fewest units, regardless of their requests, as in fleet
 * - `spread`: the lowest utilisation
 * - `pack`: the highest utilisation, so that few machines are used
 */
export type Strategy = "least-units" | "spread" | "pack";

/**
 * Whether a machine keeps and accepts units:
 *
 * - `active`: keeps its units and accepts more
 * - `cordoned`: keeps its units
 * - `draining`: like `cordoned`, but `Scheduler.drain` moves its units away in batches
 * - `leaving`: all its units are evicted immediately
 *
 * Global units run on all machines that are not `leaving`.
 */
export type Availability = "active" | "cordoned" | "draining" | "leaving";

/** A live machine. MachineMetadata=, affinities and spreading use `metadata`. */
export interface Machine {
  readonly id: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** `active` by default. */
  readonly availability?: Availability;
  /** The total that units may request. An absent resource is unlimited. */
  readonly capacity?: Partial<Resources>;
  /** The machine keeps its units, but gets another only if no other machine can run it. */
  readonly avoided?: boolean;
  /**
   * Metadata keys. If present, the machine runs only the units that select it: with MachineMetadata= on
   * one of these keys, MachineID=, `machine` or a tie. Their MachineOf= followers run there too.
   */
  readonly reservedFor?: readonly string[];
}

/** A preference for or against machines that have this metadata. */
export interface Affinity {
  readonly key: string;
  readonly value: string;
  /** −100 to 100. The weights of all matching affinities are summed. */
  readonly weight: number;
}

/** Restricts a unit to one machine for a reason outside its file, such as data on that machine. */
export interface Tie {
  /** The machine's full ID. If absent, the unit may run nowhere for now. */
  readonly machine?: string;
  /** Shown in explanations: "volume data is on n1". */
  readonly reason: string;
}

/** Ports of a machine that only one unit can have. */
export interface PortClaim {
  readonly first: number;
  readonly last: number;
  readonly protocol: "tcp" | "udp";
  /** All of the machine's addresses by default. */
  readonly ip?: string;
  /** The unit has exited, so a launched unit may take these ports. It still needs them to be placed. */
  readonly released?: boolean;
}

/** A unit and its scheduling inputs. */
export interface UnitJob {
  readonly name: string;
  readonly desired: DesiredState;
  readonly fleet: FleetSection;
  /** The resources that must be free on its machine. Default: none. */
  readonly requests?: UnitRequests;
  /**
   * 0 to 100, default 50. Higher priorities are placed first and preempt lower ones if necessary.
   */
  readonly priority?: number;
  /**
   * When the unit last asked for its `requests`, on any increasing scale. Default: 0. If a machine's
   * capacity is exceeded, the latest among the units with the lowest priority is evicted. So is the
   * latest among those with the most conflicts.
   */
  readonly requestedAt?: number;
  readonly affinity?: readonly Affinity[];
  /**
   * Metadata keys: the units of one `group` are spread evenly over the values of the first, then
   * of the second, and so on.
   */
  readonly spread?: readonly string[];
  /**
   * Units with the same group are spread together. By default the instances of a template form a
   * group (`db@` for `db@1`), and any other unit is alone.
   */
  readonly group?: string | undefined;
  /**
   * The exact ID of the only machine that may run the unit. In contrast, `fleet.machineId` also
   * matches every ID that starts with its eight characters. It has no effect on a global unit.
   */
  readonly machine?: string | undefined;
  /** IDs of machines where the unit failed too often. It is not placed on them. */
  readonly failedOn?: readonly string[];
  /**
   * A batch unit that has completed. It stays on its machine, blocks no other unit and is not
   * rescheduled.
   */
  readonly finished?: boolean;
  /**
   * The unit no longer runs, but still needs a machine. Its Conflicts= does not apply, and no other
   * unit's Conflicts= or Replaces= matches it.
   */
  readonly exited?: boolean;
  /** Applies in addition to MachineID=. It has no effect on a global unit. */
  readonly tie?: Tie | undefined;
  /**
   * A launched unit is not given a machine where another launched unit has one of these. A unit that
   * is only loaded holds no port, and prefers a machine where no other unit names its ports. They never
   * make a placed unit move, and never keep a global unit from a machine.
   */
  readonly ports?: readonly PortClaim[];
}

/** The complete input of a plan. Unit names and machine IDs must be unique. */
export interface ClusterState {
  readonly machines: readonly Machine[];
  readonly units: readonly UnitJob[];
  /** The current placements: unit name → machine ID. */
  readonly placements: ReadonlyMap<string, string>;
  /** `least-units` by default. */
  readonly strategy?: Strategy;
}

/** Changed entries by name. Undefined marks a removal. */
export interface Changes {
  readonly machines?: ReadonlyMap<string, Machine | undefined>;
  readonly units?: ReadonlyMap<string, UnitJob | undefined>;
  readonly placements?: ReadonlyMap<string, string | undefined>;
}

/**
 * A unit as a caller gives it. Only `name` is required: by default it is `launched`, and has no
 * placement rules.
 */
export interface Job extends Omit<UnitJob, "desired" | "fleet"> {
  readonly desired?: DesiredState;
  readonly fleet?: Partial<FleetSection>;
}

/** A machine as a caller gives it. By default it has no metadata. */
export type MachineInput = Pick<Machine, "id"> & Partial<Machine>;

/** A {@link ClusterState} with optional parts. By default nothing is placed. */
export interface StateInput extends Partial<Pick<ClusterState, "placements" | "strategy">> {
  readonly machines: readonly MachineInput[];
  readonly units: readonly Job[];
}

/** {@link Changes} whose machines and units may leave out what has a default. */
export interface ChangesInput extends Pick<Changes, "placements"> {
  readonly machines?: ReadonlyMap<string, MachineInput | undefined>;
  readonly units?: ReadonlyMap<string, Job | undefined>;
}

/** One step of a plan: scheduling a unit on a machine, or unscheduling it. */
export interface Action {
  readonly type: "schedule" | "unschedule";
  readonly unit: string;
  readonly machine: string;
  /** fleet's words: "target state inactive", "target Machine(X) went away", … */
  readonly reason: string;
  /** Units of the same plan that must be scheduled before this one, which names them in MachineOf=. */
  readonly after?: readonly string[];
}

/** The reason why a machine was rejected. */
export interface Refusal {
  readonly machine: string;
  readonly option:
    | "MachineID"
    | "MachineMetadata"
    | "Reserved"
    | "MachineOf"
    | "Conflicts"
    | "Replaces"
    | "Ports"
    | "CPU"
    | "Memory"
    | "Tasks"
    | "Availability"
    | "Failures";
  readonly reason: string;
}

/** A wanted unit that no machine can run, with each machine's refusal. */
export interface Unplaced {
  readonly unit: string;
  /** A one-line summary for users. */
  readonly reason: string;
  readonly refusals: readonly Refusal[];
}

/** The actions that bring all placements in line with the rules. */
export interface Plan {
  /** Applying these in order never violates a constraint. */
  readonly actions: readonly Action[];
  /** Wanted units that have no machine once the actions are done, by name. */
  readonly waiting: readonly string[];
}

/** A plan with the reason why each pending unit is not placed. */
export interface ExplainedPlan extends Plan {
  readonly unplaced: readonly Unplaced[];
  /** Rules that probably do not do what the caller wants. Absent if there are none. */
  readonly warnings?: readonly string[];
}

/** The result of `explain` for one machine. */
export interface MachineVerdict {
  readonly machine: string;
  /** The number of units on the machine, including global ones. */
  readonly load: number;
  /** Unrequested capacity. Infinity if the machine reports no capacity. */
  readonly free: Resources;
  /** The summed weights of the unit's affinities that the machine matches. */
  readonly affinity: number;
  /** True when the unit is placed on this machine already. */
  readonly current: boolean;
  /** Every reason why the machine cannot run the unit. Empty if it can. */
  readonly refusals: readonly Refusal[];
  /** The machine's rank among those that can run the unit. 1 is the one that would be chosen. */
  readonly choice?: number;
}
