import { reserved } from "../filters/reserved.js";
import type { MachineNode } from "../model/machine-node.js";
import { Machines } from "../model/machines.js";
import { byName, conflict, type Peer, replaces, type UnitNode } from "../model/unit-node.js";
import { Units } from "../model/units.js";
import type { Strategy } from "../types.js";

const NONE: readonly UnitNode[] = [];

/**
 * The placement of units on machines. It is indexed so that checking a rule does not depend on the
 * number of units or machines. Changes can be rolled back.
 *
 * Global units count on their machines like placed units, but they yield to any unit that was
 * placed earlier.
 */
export class Cluster {
  readonly machines: Machines;
  readonly units: Units;
  /** The number of placed units by priority. */
  readonly #priorities = new Map<number, number>();
  /** The undo log, as parallel arrays. Each entry is a unit that joined or left a machine. */
  #units: UnitNode[] = [];
  #places: MachineNode[] = [];
  #lastListing = 0;

  constructor(strategy: Strategy) {
    this.machines = new Machines(strategy);
    this.units = new Units(this.machines.fit, (unit, glob, by) => {
      for (const { number } of this.machinesOf(unit)) glob.matching.add(number, by);
    });
  }

  /** Returns true if a MachineOf= target runs on the machine, as a placed or a global unit. */
  isOn({ unit }: Peer, machine: MachineNode): boolean {
    return unit !== undefined && machine.has(unit);
  }

  /** Returns the machines that run the unit: at most one, unless it is global. */
  machinesOf(unit: UnitNode): readonly MachineNode[] {
    if (!unit.global) return unit.machine === undefined ? [] : [unit.machine];
    return [...this.machines.byId.values()].filter((machine) => machine.has(unit));
  }

  place(unit: UnitNode, machine: MachineNode): void {
    this.#put(unit, machine);
    this.#remember(unit, machine);
  }

  /** Removes a placed unit from its machine. */
  remove(unit: UnitNode): void {
    this.removeFrom(unit, unit.machine!);
  }

  removeFrom(unit: UnitNode, machine: MachineNode): void {
    this.#take(unit, machine);
    this.#remember(unit, machine);
  }

  /** Returns a position in the undo log for `rollback`. */
  mark(): number {
    return this.#units.length;
  }

  rollback(mark: number): void {
    while (this.#units.length > mark) {
      const unit = this.#units.pop()!;
      const machine = this.#places.pop()!;
      if (machine.has(unit)) this.#take(unit, machine);
      else this.#put(unit, machine);
    }
  }

  /** Clears the undo log, which makes all changes permanent. */
  commit(): void {
    this.#units = [];
    this.#places = [];
  }

  /**
   * Lists, once each, the units that pass `test` and were placed or removed since the last commit.
   */
  changed(test: (unit: UnitNode) => boolean): UnitNode[] {
    const listing = ++this.#lastListing;
    const changed: UnitNode[] = [];
    for (const unit of this.#units) {
      if (unit.listedIn === listing || !test(unit)) continue;
      unit.listedIn = listing;
      changed.push(unit);
    }
    return changed;
  }

  /**
   * Returns true if a unit on the machine conflicts with this one, in either direction.
   * The cost does not depend on the number of units there.
   */
  hasConflict(unit: UnitNode, machine: MachineNode): boolean {
    if (unit.conflicts.length === 0 && unit.matches.length === 0) return false;
    const here = machine.has(unit);
    for (const glob of unit.conflicts) {
      const self = here && unit.matches.includes(glob) ? 1 : 0;
      if (glob.matching.get(machine.number) > self) return true;
    }
    for (const glob of unit.matches) {
      const self = here && unit.conflicts.includes(glob) ? 1 : 0;
      if (glob.conflicting.get(machine.number) > self) return true;
    }
    return false;
  }

  /** Returns the machine's units that conflict with this one, sorted by name. */
  conflictsOf(unit: UnitNode, machine: MachineNode): UnitNode[] {
    if (!this.hasConflict(unit, machine)) return [];
    return on(machine, (other) => conflict(unit, other));
  }

  /** Returns the machine's units whose Replaces= matches this one, sorted by name. */
  replacersOf(unit: UnitNode, machine: MachineNode): readonly UnitNode[] {
    const { number } = machine;
    if (!unit.matches.some(({ replacing }) => replacing.get(number) > 0)) return NONE;
    return on(machine, (other) => replaces(other, unit));
  }

  /** Returns the machine's units that this one's Replaces= would displace, sorted by name. */
  victimsOf(unit: UnitNode, machine: MachineNode): readonly UnitNode[] {
    if (unit.replaces === undefined) return NONE;
    if (unit.replaces.matching.get(machine.number) === 0) return NONE;
    return on(machine, (other) => replaces(unit, other));
  }

  /** Returns true if every unit that this one names in MachineOf= is on the machine. */
  hasPeers(unit: UnitNode, machine: MachineNode): boolean {
    return unit.peers.length === 0 || unit.peers.every((peer) => this.isOn(peer, machine));
  }

  /** Returns true if the machine has enough free capacity for all of the unit's requests. */
  hasRoom({ requests }: UnitNode, { used, capacity }: MachineNode): boolean {
    return (
      (requests.cpu === 0 || used.cpu + requests.cpu <= capacity.cpu) &&
      (requests.memory === 0 || used.memory + requests.memory <= capacity.memory) &&
      (requests.tasks === 0 || used.tasks + requests.tasks <= capacity.tasks)
    );
  }

  /** Returns true if any placed unit has a lower priority. */
  hasBelow(priority: number): boolean {
    for (const other of this.#priorities.keys()) if (other < priority) return true;
    return false;
  }

  /**
   * Starts the global units that can now run on a machine. Call it after a unit has left, or after
   * one has arrived that blocks no global unit.
   */
  settleGlobals(machine: MachineNode): void {
    const eligible = this.#eligibleGlobals(machine);
    if (machine.globals.length < eligible.length) this.recomputeGlobals(machine);
  }

  /**
   * Recomputes a machine's global units after any change. They are admitted in name order if they
   * have no conflict and there is room.
   */
  recomputeGlobals(machine: MachineNode): void {
    for (const unit of machine.globals) this.removeFrom(unit, machine);
    for (const unit of this.#eligibleGlobals(machine)) {
      if (!this.hasConflict(unit, machine) && this.hasRoom(unit, machine)) {
        this.place(unit, machine);
      }
    }
  }

  /** Returns the number of global units that the machine runs if nothing blocks them. */
  globalsFor(machine: MachineNode): number {
    return this.#eligibleGlobals(machine).length;
  }

  #eligibleGlobals(machine: MachineNode): readonly UnitNode[] {
    const { fit } = this.machines;
    machine.eligibleGlobals ??= this.units.globals.filter(
      (unit) => fit.eligible(unit.shape).has(machine.rank) && reserved.passes(unit, machine, this),
    );
    return machine.eligibleGlobals;
  }

  #remember(unit: UnitNode, machine: MachineNode): void {
    this.#units.push(unit);
    this.#places.push(machine);
  }

  #put(unit: UnitNode, machine: MachineNode): void {
    if (unit.global) machine.globals = [...machine.globals, unit];
    else {
      unit.machine = machine;
      unit.slot = machine.placed.length;
      machine.placed.push(unit);
    }
    this.#count(unit, machine, 1);
    this.machines.changed(machine);
  }

  #take(unit: UnitNode, machine: MachineNode): void {
    if (unit.global) machine.globals = machine.globals.filter((other) => other !== unit);
    else {
      unit.machine = undefined;
      const last = machine.placed.pop()!;
      if (last !== unit) {
        machine.placed[unit.slot] = last;
        last.slot = unit.slot;
      }
    }
    this.#count(unit, machine, -1);
    this.machines.changed(machine);
  }

  #count(unit: UnitNode, machine: MachineNode, by: 1 | -1): void {
    const { number, used } = machine;
    const { matches, conflicts, replaces, requests } = unit;
    for (const { matching } of matches) matching.add(number, by);
    for (const { conflicting } of conflicts) conflicting.add(number, by);
    replaces?.replacing.add(number, by);
    if (!requests.none) {
      used.cpu += by * requests.cpu;
      used.memory += by * requests.memory;
      used.tasks += by * requests.tasks;
    }
    machine.cpuWeight += by * requests.cpuWeight;
    if (unit.global) return;
    count(this.#priorities, unit.priority, by);
    for (const { key, counts } of unit.spreads) {
      const { metadata } = machine.machine;
      count(counts, Object.hasOwn(metadata, key) ? metadata[key]! : "", by);
    }
  }
}

function on(machine: MachineNode, test: (other: UnitNode) => boolean): UnitNode[] {
  return machine.units().filter(test).sort(byName);
}

/** Adjusts a count, and deletes the entry when it reaches zero. */
function count<T>(counts: Map<T, number>, what: T, by: 1 | -1): void {
  const after = (counts.get(what) ?? 0) + by;
  if (after === 0) counts.delete(what);
  else counts.set(what, after);
}
