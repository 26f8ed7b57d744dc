import type { RefusalMemory } from "../cluster/refusal-memory.js";
import type { DesiredState, Job, PortClaim } from "../types.js";
import type { Glob } from "./glob-index.js";
import type { MachineNode } from "./machine-node.js";
import type { Requests } from "./requests.js";
import type { AffinityTiers, Shape } from "./static-fit.js";

/** A shared empty list, which avoids an allocation per unit. */
const NONE: readonly never[] = [];

/** Counts the placed units of a group for each value of one Spread= key. */
export interface SpreadGroup {
  readonly id: string;
  readonly key: string;
  readonly counts: Map<string, number>;
  /** The number of units in the group, placed or not. */
  members: number;
}

/** A MachineOf= target. A unit of that name may not exist. */
export interface Peer {
  readonly name: string;
  unit: UnitNode | undefined;
  /** The units that name this target. */
  readonly followers: Set<UnitNode>;
}

/** An equivalence class of units that get the same refusals, and so share cached results. */
export interface Kind {
  /** The machines that fail a constraint other than resources. */
  readonly refusals: RefusalMemory;
  /** The machines where preemption would not help. */
  readonly preemptionRefusals: RefusalMemory;
  /** The Recency clock when all machines last refused this kind, or -1. */
  exhaustedAt: number;
}

/** A job's constraints, resolved to shared objects. Units creates them. */
export interface UnitRules {
  readonly desired: DesiredState;
  readonly global: boolean;
  readonly finished: boolean;
  readonly exited: boolean;
  readonly priority: number;
  readonly failedOn: readonly string[];
  readonly machineId: string | undefined;
  readonly isExactId: boolean;
  readonly peers: readonly Peer[];
  readonly conflicts: readonly Glob[];
  readonly replaces: Glob | undefined;
  readonly requests: Requests;
  readonly ports: readonly PortClaim[];
  readonly shape: Shape;
  readonly affinity: AffinityTiers | undefined;
  readonly spreads: readonly SpreadGroup[];
}

/** A unit and its placement. A changed job gets a new node. */
export class UnitNode {
  readonly name: string;
  readonly job: Job;
  /** Instances with equal constraints share this object. */
  readonly #rules: UnitRules;
  /** The globs of any unit's Conflicts= and Replaces= that match this unit's name. */
  matches: readonly Glob[] = NONE;
  /** The units that name this one in MachineOf=. */
  followers: Set<UnitNode> | undefined;

  /** The machine ID in the reported placements, which may no longer be valid. */
  assigned: string | undefined;
  /** The machine that it is on in the model. Always undefined for a global unit. */
  machine: MachineNode | undefined;
  /** Its index in `machine.placed`. */
  slot = -1;
  /** Whether it is pending, and whether it is in the queue's arrays. Queue maintains both. */
  waits = false;
  queued = false;
  /** The last call of `Cluster.changed` that listed it, for deduplication. */
  listedIn = 0;
  /** Its equivalence class, cached while it is pending. */
  kind: Kind | undefined;

  constructor(name: string, job: Job, rules: UnitRules) {
    this.name = name;
    this.job = job;
    this.#rules = rules;
  }

  get desired(): DesiredState {
    return this.#rules.desired;
  }

  /** True if the desired state is loaded or launched. */
  get wanted(): boolean {
    return this.#rules.desired !== "inactive";
  }

  get global(): boolean {
    return this.#rules.global;
  }

  /** True for a completed batch unit, which has no constraints and is never scheduled. */
  get finished(): boolean {
    return this.#rules.finished;
  }

  /** False if it no longer runs, so that no Conflicts= or Replaces= matches it. */
  get matchable(): boolean {
    return !this.#rules.finished && !this.#rules.exited;
  }

  get priority(): number {
    return this.#rules.priority;
  }

  /** The IDs of the machines that it must avoid. */
  get failedOn(): readonly string[] {
    return this.#rules.failedOn;
  }

  /** The machine that MachineID=, `machine` or a tie requires. */
  get machineId(): string | undefined {
    return this.#rules.machineId;
  }

  /** False if `machineId` may also be one of fleet's short IDs. */
  get isExactId(): boolean {
    return this.#rules.isExactId;
  }

  /** The targets of MachineOf=. */
  get peers(): readonly Peer[] {
    return this.#rules.peers;
  }

  /** The distinct globs of Conflicts=. */
  get conflicts(): readonly Glob[] {
    return this.#rules.conflicts;
  }

  get replaces(): Glob | undefined {
    return this.#rules.replaces;
  }

  get requests(): Requests {
    return this.#rules.requests;
  }

  get ports(): readonly PortClaim[] {
    return this.#rules.ports;
  }

  get shape(): Shape {
    return this.#rules.shape;
  }

  get affinity(): AffinityTiers | undefined {
    return this.#rules.affinity;
  }

  get spreads(): readonly SpreadGroup[] {
    return this.#rules.spreads;
  }

  /** True if the unit is wanted and not global. */
  get placeable(): boolean {
    return this.wanted && !this.global;
  }
}

/** Compares units by name. Distinct units have distinct names. */
export function byName(a: UnitNode, b: UnitNode): number {
  return a === b ? 0 : a.name < b.name ? -1 : 1;
}

/**
 * Returns true if either unit's Conflicts= matches the other. A unit never conflicts with itself.
 */
export function conflict(a: UnitNode, b: UnitNode): boolean {
  return (
    a !== b &&
    (a.conflicts.some((glob) => b.matches.includes(glob)) ||
      b.conflicts.some((glob) => a.matches.includes(glob)))
  );
}

/**
 * Returns true if `a` replaces `b`. A mutual pair is ignored. So is a global `b`, which has no
 * other machine to move to.
 */
export function replaces(a: UnitNode, b: UnitNode): boolean {
  return a !== b && !b.global && names(a, b) && !names(b, a);
}

function names(a: UnitNode, b: UnitNode): boolean {
  return a.replaces !== undefined && b.matches.includes(a.replaces);
}
