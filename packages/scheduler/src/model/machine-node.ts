import type { Availability, Machine, Resources } from "../types.js";
import type { UnitNode } from "./unit-node.js";

/** A machine with the units that run on it. */
export class MachineNode {
  readonly id: string;
  machine: Machine;
  capacity: Resources;
  availability: Availability;
  /** The machine's position in ID order, which is also its bit in a MachineSet. */
  rank = -1;

  /** A number that is never reused and, unlike the rank, never changes. */
  readonly number: number;
  /** The placed units, unordered. A unit's `slot` is its index here. */
  readonly placed: UnitNode[] = [];
  /** The global units that currently run here. */
  globals: readonly UnitNode[] = [];
  readonly used: { -readonly [K in keyof Resources]: number } = { cpu: 0, memory: 0, tasks: 0 };
  /** The total CPUWeight= of its units. */
  cpuWeight = 0;
  /** The load level under the current strategy. LoadOrder maintains it. */
  level = 0;
  /** The global units that pass the static constraints, sorted by name. Undefined if stale. */
  eligibleGlobals: readonly UnitNode[] | undefined;

  /** The logical time of the last change, and the list links. Recency maintains them. */
  changedAt = 0;
  newer: MachineNode | undefined;
  older: MachineNode | undefined;

  constructor(machine: Machine, number: number) {
    this.id = machine.id;
    this.number = number;
    this.machine = machine;
    this.capacity = capacityOf(machine);
    this.availability = machine.availability ?? "active";
  }

  /** The number of units, including global ones. */
  get load(): number {
    return this.placed.length + this.globals.length;
  }

  has(unit: UnitNode): boolean {
    return unit.global ? this.globals.includes(unit) : unit.machine === this;
  }

  units(): UnitNode[] {
    return [...this.placed, ...this.globals];
  }

  update(machine: Machine): void {
    this.machine = machine;
    this.capacity = capacityOf(machine);
    this.availability = machine.availability ?? "active";
    this.eligibleGlobals = undefined;
  }
}

function capacityOf({ capacity = {} }: Machine): Resources {
  const { cpu = Infinity, memory = Infinity, tasks = Infinity } = capacity;
  return { cpu, memory, tasks };
}
