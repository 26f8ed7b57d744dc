import { MachineSet } from "../cluster/machine-set.js";
import type { Affinity, UnitJob } from "../types.js";
import { Interner } from "./interner.js";
import type { MachineNode } from "./machine-node.js";

/** The most shapes with a cached machine set. Beyond that, the cache is cleared. */
const ANSWERS_MAX = 4_096;

/** A MachineMetadata= requirement. Units with equal requirements share one object. */
export interface Shape {
  readonly id: number;
  readonly metadata: readonly (readonly [string, readonly string[]])[];
  /** The matching machines, valid while `version` is current. */
  eligible: MachineSet | undefined;
  version: number;
}

/** A list of Affinity= terms. Units with equal terms share one object. */
export interface AffinityTiers {
  readonly id: number;
  readonly terms: readonly Affinity[];
  /** All machines grouped by total weight, highest first. Valid while `version` is current. */
  tiers: readonly MachineSet[];
  version: number;
}

/**
 * Indexes machines by the properties that cannot change during planning: availability, ID and
 * metadata.
 */
export class StaticFit {
  readonly #shapes = new Interner<Shape>();
  readonly #affinities = new Interner<AffinityTiers>();
  readonly #anywhere: Shape = { id: 0, metadata: [], eligible: undefined, version: -1 };
  #lastId = 0;
  /** Increases with every change to a machine, which invalidates the cached sets. */
  #version = 0;
  /** The shapes that have a cached machine set. */
  #answers: Shape[] = [];
  #machineCount = 0;
  #all = new MachineSet(0);
  /** The machines that are not `leaving`. */
  #staying = new MachineSet(0);
  /** The machines that accept no new units. */
  #closed = new MachineSet(0);
  #closedCount = 0;
  /** The machines that are the last resort. */
  #avoided = new MachineSet(0);
  #avoidedCount = 0;
  /** Metadata key → value → machines. */
  #values = new Map<string, Map<string, MachineSet>>();
  /** Metadata key → the machines that have no value for it, cached by version. */
  readonly #lacking = new Map<string, { machines: MachineSet; version: number }>();
  #byShortId = new Map<string, Set<number>>();

  /** Rebuilds the index. The machines must already have their ranks. */
  reset(machines: readonly MachineNode[]): void {
    this.#machineCount = machines.length;
    this.#all = new MachineSet(machines.length);
    this.#staying = new MachineSet(machines.length);
    this.#closed = new MachineSet(machines.length);
    this.#closedCount = 0;
    this.#avoided = new MachineSet(machines.length);
    this.#avoidedCount = 0;
    this.#values = new Map();
    this.#lacking.clear();
    this.#byShortId = new Map();
    for (const node of machines) this.add(node);
  }

  add({ rank, id, machine, availability }: MachineNode): void {
    this.#version++;
    this.#all.add(rank);
    if (availability !== "leaving") this.#staying.add(rank);
    if (availability !== "active") {
      this.#closed.add(rank);
      this.#closedCount++;
    }
    if (machine.avoided) {
      this.#avoided.add(rank);
      this.#avoidedCount++;
    }
    this.#byShortId.getOrInsertComputed(id.slice(0, 8), () => new Set()).add(rank);
    for (const [key, value] of Object.entries(machine.metadata)) this.#having(key, value).add(rank);
  }

  /** Removes a machine. Its metadata must not have changed since `add`. */
  remove({ rank, machine }: MachineNode): void {
    this.#version++;
    this.#all.delete(rank);
    this.#staying.delete(rank);
    if (this.#closed.has(rank)) this.#closedCount--;
    this.#closed.delete(rank);
    if (this.#avoided.has(rank)) this.#avoidedCount--;
    this.#avoided.delete(rank);
    for (const [key, value] of Object.entries(machine.metadata)) {
      this.#having(key, value).delete(rank);
    }
  }

  shape(machineMetadata: UnitJob["fleet"]["machineMetadata"]): Shape {
    if (machineMetadata.size === 0) return this.#anywhere;
    const metadata = [...machineMetadata];
    const key = JSON.stringify(metadata);
    return this.#shapes.get(key, () => {
      return { id: ++this.#lastId, metadata, eligible: undefined, version: -1 };
    });
  }

  affinity(terms: readonly Affinity[]): AffinityTiers | undefined {
    if (terms.length === 0) return undefined;
    const key = JSON.stringify(terms.map(({ key, value, weight }) => [key, value, weight]));
    return this.#affinities.get(key, () => {
      return { id: ++this.#lastId, terms, tiers: [], version: -1 };
    });
  }

  /** Returns the machines that have the metadata and are not leaving. Do not modify the set. */
  eligible(shape: Shape): MachineSet {
    if (shape.metadata.length === 0) return this.#staying;
    if (shape.eligible !== undefined && shape.version === this.#version) return shape.eligible;
    const eligible = new MachineSet(this.#machineCount);
    eligible.copyFrom(this.#staying);
    const any = new MachineSet(this.#machineCount);
    for (const [key, values] of shape.metadata) {
      any.clear();
      for (const value of values) {
        const having = this.#values.get(key)?.get(value);
        if (having !== undefined) any.addAll(having);
      }
      eligible.keepOnly(any);
    }
    this.#remember(shape, eligible);
    return eligible;
  }

  /**
   * The machines that accept no new units, or undefined if there are none. Do not modify the set.
   */
  get closed(): MachineSet | undefined {
    return this.#closedCount === 0 ? undefined : this.#closed;
  }

  /** The avoided machines, or undefined if there are none. Do not modify the set. */
  get avoided(): MachineSet | undefined {
    return this.#avoidedCount === 0 ? undefined : this.#avoided;
  }

  /** Groups all machines by total affinity weight, highest first. Do not modify the sets. */
  tiers(affinity: AffinityTiers): readonly MachineSet[] {
    if (affinity.version === this.#version) return affinity.tiers;
    let tiers = new Map([[0, this.#all]]);
    for (const { key, value, weight } of affinity.terms) {
      const having = this.#values.get(key)?.get(value);
      if (having !== undefined) tiers = this.#split(tiers, having, weight);
    }
    affinity.tiers = [...tiers].sort(([a], [b]) => b - a).map(([, set]) => set);
    affinity.version = this.#version;
    return affinity.tiers;
  }

  /**
   * Returns the machines with this metadata value. The empty value also matches machines that lack
   * the key. Do not modify the set.
   */
  having(key: string, value: string): MachineSet {
    return value === "" ? this.#without(key) : this.#having(key, value);
  }

  /** Returns the ranks of the machines that a full or short MachineID= matches. */
  named(machineId: string, byId: ReadonlyMap<string, MachineNode>): readonly number[] {
    const full = byId.get(machineId);
    const short = [...(this.#byShortId.get(machineId) ?? [])].filter((rank) => this.#all.has(rank));
    return full === undefined || short.includes(full.rank) ? short : [full.rank, ...short];
  }

  #without(key: string): MachineSet {
    const known = this.#lacking.get(key);
    if (known?.version === this.#version) return known.machines;
    const machines = new MachineSet(this.#machineCount);
    machines.copyFrom(this.#all);
    for (const [value, having] of this.#values.get(key) ?? []) {
      if (value !== "") machines.removeAll(having);
    }
    this.#lacking.set(key, { machines, version: this.#version });
    return machines;
  }

  #split(
    tiers: ReadonlyMap<number, MachineSet>,
    having: MachineSet,
    weight: number,
  ): Map<number, MachineSet> {
    const split = new Map<number, MachineSet>();
    const add = (score: number, set: MachineSet): void => {
      if (set.isEmpty()) return;
      const known = split.get(score);
      if (known === undefined) split.set(score, set);
      else known.addAll(set);
    };
    for (const [score, set] of tiers) {
      const inside = new MachineSet(this.#machineCount);
      inside.copyFrom(set);
      inside.keepOnly(having);
      const outside = new MachineSet(this.#machineCount);
      outside.copyFrom(set);
      outside.removeAll(having);
      add(score + weight, inside);
      add(score, outside);
    }
    return split;
  }

  #remember(shape: Shape, eligible: MachineSet): void {
    if (shape.eligible === undefined) this.#answers.push(shape);
    shape.eligible = eligible;
    shape.version = this.#version;
    if (this.#answers.length <= ANSWERS_MAX) return;
    for (const old of this.#answers) old.eligible = undefined;
    this.#answers = [];
  }

  #having(key: string, value: string): MachineSet {
    const byValue = this.#values.getOrInsertComputed(key, () => new Map());
    return byValue.getOrInsertComputed(value, () => new MachineSet(this.#machineCount));
  }
}
