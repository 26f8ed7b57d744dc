import type { FleetSection } from "@flotilla/units";

/** What is wanted of a unit, in fleet's words: no machine, a machine, or to run there. */
export type DesiredState = "inactive" | "loaded" | "launched";

/** Amounts that machines have and units ask for. */
export interface Resources {
  /** Thousandths of a CPU. */
  readonly cpu: number;
  /** Bytes. */
  readonly memory: number;
  /** Processes and threads. */
  readonly tasks: number;
}

/** What a unit asks of its machine. */
export interface UnitRequests extends Partial<Resources> {
  /**
   * A share of the CPUs when they are scarce, as CPUWeight= has it. It keeps the unit from no machine, but machines
   * that have much of it already count as fuller: 10,000, the most that a unit can have, as one CPU.
   */
  readonly cpuWeight?: number;
}

/**
 * Which of the machines that can run a unit gets it, when the unit itself prefers none:
 *
 * - `least-units`: fleet's rule, the fewest units first, whatever they ask for
 * - `spread`: the least filled first
 * - `pack`: the fullest that has room first, so that few machines are used
 */
export type Strategy = "least-units" | "spread" | "pack";

/**
 * What a machine does with units:
 *
 * - `active`: keeps what it has, and takes more
 * - `cordoned`: keeps what it has
 * - `draining`: the same, while `Scheduler.drain` moves its units away, a few at a time
 * - `leaving`: keeps nothing; all its units go at once
 *
 * Global units run on all but those that leave.
 */
export type Availability = "active" | "cordoned" | "draining" | "leaving";

/** A machine that is alive; `metadata` is what MachineMetadata=, affinities and spreads look at. */
export interface Machine {
  readonly id: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** `active` by default. */
  readonly availability?: Availability;
  /** What units may ask for together; an amount that is absent is without bound. */
  readonly capacity?: Partial<Resources>;
}

/** A wish, not a demand: machines whose metadata has the pair are taken sooner, or later. */
export interface Affinity {
  readonly key: string;
  readonly value: string;
  /** −100 to 100; what a machine fulfils adds up. */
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
}

/** A unit with all that decides where it runs. */
export interface UnitJob {
  readonly name: string;
  readonly desired: DesiredState;
  readonly fleet: FleetSection;
  /** What has to be free on its machine; nothing by default. */
  readonly requests?: UnitRequests;
  /**
   * 0 to 100, 50 by default. The higher is placed first, and takes the room of lower ones where
   * there is no other.
   */
  readonly priority?: number;
  readonly affinity?: readonly Affinity[];
  /**
   * Metadata keys: the instances of one template are spread evenly over the values of the first,
   * then of the second, and so on.
   */
  readonly spread?: readonly string[];
  /** IDs of machines where it failed too often: it is not tried there as long as they stand here. */
  readonly failedOn?: readonly string[];
  /**
   * A batch unit that did its work. It stays on its machine, where it is in nobody's way, but gets
   * no other.
   */
  readonly finished?: boolean;
  /** Applies in addition to MachineID=. It has no effect on a global unit. */
  readonly tie?: Tie | undefined;
  /**
   * The unit is not given a machine where another has one of these. They never make a placed unit
   * move, and never keep a global unit from a machine. A unit that is only loaded does not keep
   * a launched one away.
   */
  readonly ports?: readonly PortClaim[];
}

/** What is: everything that a decision depends on. Unit names and machine IDs are unique. */
export interface ClusterState {
  readonly machines: readonly Machine[];
  readonly units: readonly UnitJob[];
  /** Unit name → machine ID, as decided before. */
  readonly placements: ReadonlyMap<string, string>;
  /** `least-units` by default. */
  readonly strategy?: Strategy;
}

/** What has become different: by name, the new value, or undefined for what is no more. */
export interface Changes {
  readonly machines?: ReadonlyMap<string, Machine | undefined>;
  readonly units?: ReadonlyMap<string, UnitJob | undefined>;
  readonly placements?: ReadonlyMap<string, string | undefined>;
}

/** One step of a plan: a unit gets a machine, or leaves the one that it has. */
export interface Action {
  readonly type: "schedule" | "unschedule";
  readonly unit: string;
  readonly machine: string;
  /** fleet's words: "target state inactive", "target Machine(X) went away", … */
  readonly reason: string;
  /** Units of the same plan that must be scheduled before this one, which names them in MachineOf=. */
  readonly after?: readonly string[];
}

/** Why one machine was not taken. */
export interface Refusal {
  readonly machine: string;
  readonly option:
    | "MachineID"
    | "MachineMetadata"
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

/** A wanted unit that no machine can run, with what speaks against each. */
export interface Unplaced {
  readonly unit: string;
  /** One line for people. */
  readonly reason: string;
  readonly refusals: readonly Refusal[];
}

/** What to do so that every unit is where the rules have it. */
export interface Plan {
  /** In order: applied one after another they never break a rule on the way. */
  readonly actions: readonly Action[];
  /** Wanted units that have no machine once the actions are done, by name. */
  readonly waiting: readonly string[];
}

/** A plan that also tells of every waiting unit why it waits. */
export interface ExplainedPlan extends Plan {
  readonly unplaced: readonly Unplaced[];
}

/** What `explain` says of one machine. */
export interface MachineVerdict {
  readonly machine: string;
  /** Units there now, global ones counted. */
  readonly load: number;
  /** What is not asked for yet by the units there; Infinity where the machine states no capacity. */
  readonly free: Resources;
  /** The sum of the weights of the unit's affinities that the machine fulfils. */
  readonly affinity: number;
  /** True when the unit is placed on this machine already. */
  readonly current: boolean;
  /** Everything that speaks against the machine; empty when the unit can run there. */
  readonly refusals: readonly Refusal[];
  /** Among the machines that can run it, 1 for the one that it would get. */
  readonly choice?: number;
}
