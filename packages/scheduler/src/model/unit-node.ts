import type { RefusalMemory } from "../cluster/refusal-memory.js";
import type { DesiredState, PortClaim, UnitJob } from "../types.js";
import type { Glob } from "./glob-index.js";
import type { MachineNode } from "./machine-node.js";
import type { Requests } from "./requests.js";
import type { AffinityTiers, Shape } from "./static-fit.js";

/** One for all: a list that each unit had for itself would only be thrown away. */
const NONE: readonly never[] = [];

/** How many instances of a template that spread over a metadata key are on machines of each value. */
export interface SpreadGroup {
  readonly id: string;
  readonly key: string;
  readonly counts: Map<string, number>;
  /** How many units belong to it, placed or not. */
  members: number;
}

/** A name that MachineOf= asks for, whether there is a unit of that name or not. */
export interface Peer {
  readonly name: string;
  unit: UnitNode | undefined;
  /** The units that ask for it. */
  readonly followers: Set<UnitNode>;
}

/** Units of one kind are refused alike: what one of them found out serves the others. */
export interface Kind {
  /** Machines that a rule other than room speaks against. */
  readonly refusals: RefusalMemory;
  /** Machines where pushing out lower priorities would not help. */
  readonly unyielding: RefusalMemory;
  /** The cluster's clock when no machine was left for it, or -1. */
  exhaustedAt: number;
}

/** What a unit's job says, resolved and shared; made by Units. */
export interface UnitRules {
  readonly desired: DesiredState;
  readonly global: boolean;
  readonly finished: boolean;
  readonly priority: number;
  readonly failedOn: readonly string[];
  readonly machineId: string | undefined;
  readonly peers: readonly Peer[];
  readonly conflicts: readonly Glob[];
  readonly replaces: Glob | undefined;
  readonly requests: Requests;
  readonly ports: readonly PortClaim[];
  readonly shape: Shape;
  readonly affinity: AffinityTiers | undefined;
  readonly spreads: readonly SpreadGroup[];
}

/** A unit of the cluster, and where it is. A changed job makes a new node. */
export class UnitNode {
  readonly name: string;
  readonly job: UnitJob;
  /** Shared by siblings that say the same, and so not copied into each. */
  readonly #rules: UnitRules;
  /** The globs of any unit's Conflicts= and Replaces= that match this unit's name. */
  matches: readonly Glob[] = NONE;
  /** The units that name this one in MachineOf=. */
  followers: Set<UnitNode> | undefined;

  /** Machine ID that was decided before, whether that still holds or not. */
  assigned: string | undefined;
  /** Where it counts as being; always undefined for a global unit. */
  machine: MachineNode | undefined;
  /** Its index among the units of its machine. */
  slot = -1;
  /** It waits for a machine, and is in the queue: kept by Queue. */
  waits = false;
  queued = false;
  /** The last listing of changed units that it is in: kept by Cluster. */
  listedIn = 0;
  /** Known while it looks for a machine. */
  kind: Kind | undefined;

  constructor(name: string, job: UnitJob, rules: UnitRules) {
    this.name = name;
    this.job = job;
    this.#rules = rules;
  }

  get desired(): DesiredState {
    return this.#rules.desired;
  }

  /** Loaded or launched. */
  get wanted(): boolean {
    return this.#rules.desired !== "inactive";
  }

  get global(): boolean {
    return this.#rules.global;
  }

  /** A batch unit that did its work: it has no rules, and looks for no machine. */
  get finished(): boolean {
    return this.#rules.finished;
  }

  get priority(): number {
    return this.#rules.priority;
  }

  /** Machines that it is not to be tried on, by ID. */
  get failedOn(): readonly string[] {
    return this.#rules.failedOn;
  }

  /** MachineID=. */
  get machineId(): string | undefined {
    return this.#rules.machineId;
  }

  /** MachineOf=. */
  get peers(): readonly Peer[] {
    return this.#rules.peers;
  }

  /** Conflicts=, each glob once. */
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

  /** Wanted, and to be on one machine. */
  get placeable(): boolean {
    return this.wanted && !this.global;
  }
}

/** Of units, whose names differ. */
export function byName(a: UnitNode, b: UnitNode): number {
  return a === b ? 0 : a.name < b.name ? -1 : 1;
}

/** Either names the other in Conflicts=; a unit never conflicts with itself. */
export function conflict(a: UnitNode, b: UnitNode): boolean {
  return (
    a !== b &&
    (a.conflicts.some((glob) => b.matches.includes(glob)) ||
      b.conflicts.some((glob) => a.matches.includes(glob)))
  );
}

/**
 * `a` replaces `b` and not the other way round as well: a mutual pair is ignored. So is a global
 * unit, which has no other machine to move to.
 */
export function replaces(a: UnitNode, b: UnitNode): boolean {
  return a !== b && !b.global && names(a, b) && !names(b, a);
}

function names(a: UnitNode, b: UnitNode): boolean {
  return a.replaces !== undefined && b.matches.includes(a.replaces);
}
