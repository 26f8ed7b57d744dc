import { Cluster } from "../cluster/cluster.js";
import { passesAll } from "../filters/index.js";
import { SHORT_ID_LENGTH } from "../filters/machine-id.js";
import type { MachineNode } from "../model/machine-node.js";
import type { UnitNode } from "../model/unit-node.js";
import { validAssignedMachine } from "../passes/eviction.js";
import { Queue, queueOrder } from "../passes/queue.js";
import type { Job, Machine, MachineInput, StateInput, Strategy } from "../types.js";
import { checkJob, checkMachine, checkStrategy } from "./check-input.js";
import { sameJob, sameMachine } from "./same.js";
import { warnOfUnknownFields } from "./unknown-fields.js";

/** Pairs of a unique unit name and its machine's ID. */
type Placements = Iterable<readonly [string, string | undefined]>;

/** Like Changes, but the placements can be any iterable. */
interface BaseChanges {
  readonly machines?: ReadonlyMap<string, MachineInput | undefined> | undefined;
  readonly units?: ReadonlyMap<string, Job | undefined> | undefined;
  readonly placements?: Placements | undefined;
}

/**
 * The cluster state as the caller reported it. Each assigned unit is on its machine if it passes
 * the static constraints; conflicts between units are left to the plan. Applying changes takes time
 * proportional to the changes, not to the size of the cluster.
 */
export class Base {
  readonly cluster: Cluster;
  readonly queue: Queue;
  /** The placements of units that do not exist. */
  readonly orphanedPlacements: Map<string, string> = new Map();
  /** The assigned units that cannot stay on their machines, regardless of other units. */
  readonly misplaced: Set<UnitNode> = new Set();
  /** The machines whose placements must be checked by the eviction pass. */
  readonly dirty: Set<MachineNode> = new Set();

  constructor(strategy: Strategy) {
    checkStrategy(strategy);
    this.cluster = new Cluster(strategy);
    this.queue = new Queue(queueOrder(strategy));
  }

  /** Loads a complete state. The instance must be empty. */
  begin({ machines, units, placements = new Map() }: StateInput): void {
    for (const machine of machines) checkMachine(machine);
    for (const job of units) checkJob(job.name, job);
    warnOfUnknownFields(machines, units);
    this.#applyMachines(new Map(machines.map((machine) => [machine.id, machine])));
    this.#applyPlacements(placements);
    this.#addUnits(units);
    this.cluster.commit();
  }

  /** Applies changes, and returns true if the state differs as a result. */
  apply({ machines, units, placements }: BaseChanges): boolean {
    // Check everything first, so that refused changes leave the session as it was.
    for (const machine of machines?.values() ?? []) if (machine) checkMachine(machine);
    for (const [name, job] of units ?? []) if (job) checkJob(name, job);
    warnOfUnknownFields(machines?.values() ?? [], units?.values() ?? []);
    const changes = [
      machines !== undefined && this.#applyMachines(machines),
      placements !== undefined && this.#applyPlacements(placements),
      units !== undefined && this.#applyUnits(units),
    ];
    this.cluster.commit();
    return changes.includes(true);
  }

  #applyMachines(changes: ReadonlyMap<string, MachineInput | undefined>): boolean {
    const { machines } = this.cluster;
    const touched = new Set<UnitNode>();
    const added: Machine[] = [];
    let changed = false;
    for (const [id, given] of changes) {
      const machine = given && copyOf(given);
      const known = machines.byId.get(id);
      if (known === undefined) {
        if (machine !== undefined) added.push(machine);
        continue;
      }
      if (machine !== undefined && sameMachine(known.machine, machine)) continue;
      changed = true;
      // Remove its units before the update, because spread counts depend on the old metadata.
      for (const unit of this.#clear(known)) touched.add(unit);
      if (machine !== undefined) {
        machines.update(known, machine);
        this.dirty.add(known);
      } else {
        machines.remove(known);
        this.dirty.delete(known);
      }
    }
    for (const node of added.length > 0 ? machines.add(added) : []) this.dirty.add(node);
    if (!changed && added.length === 0) return false;
    for (const unit of this.misplaced) if (changes.has(unit.assigned!)) touched.add(unit);
    for (const unit of this.#namingShortId(changes)) touched.add(unit);
    for (const unit of touched) this.#settle(unit);
    return true;
  }

  /** Returns the units whose MachineID= is short for other machines only while one of these is missing. */
  #namingShortId(changed: ReadonlyMap<string, unknown>): UnitNode[] {
    if (![...changed.keys()].some((id) => id.length === SHORT_ID_LENGTH)) return [];
    const units = [...this.cluster.units.byName.values()];
    return units.filter(({ machineId }) => machineId !== undefined && changed.has(machineId));
  }

  /** Removes all units from the machine, and returns those that are not global. */
  #clear(machine: MachineNode): readonly UnitNode[] {
    const placed = [...machine.placed];
    for (const unit of machine.units()) this.cluster.removeFrom(unit, machine);
    return placed;
  }

  #applyPlacements(changes: Placements): boolean {
    let changed = false;
    // Followers are settled last, because their MachineOf= targets may be in the same batch.
    const followers: UnitNode[] = [];
    for (const [name, id] of changes) {
      const unit = this.cluster.units.byName.get(name);
      const before = unit === undefined ? this.orphanedPlacements.get(name) : unit.assigned;
      if (before === id) continue;
      changed = true;
      if (unit !== undefined) {
        unit.assigned = id;
        if (unit.peers.length > 0) followers.push(unit);
        else this.#settle(unit);
      } else if (id === undefined) this.orphanedPlacements.delete(name);
      else this.orphanedPlacements.set(name, id);
    }
    for (const unit of followers) this.#settle(unit);
    return changed;
  }

  #applyUnits(changes: ReadonlyMap<string, Job | undefined>): boolean {
    const { units } = this.cluster;
    const added: Job[] = [];
    let changed = false;
    for (const [name, job] of changes) {
      const known = units.byName.get(name);
      if (known === undefined ? job === undefined : job !== undefined && sameJob(known.job, job)) {
        continue;
      }
      changed = true;
      if (known !== undefined) this.#forget(known);
      if (job !== undefined) added.push(job);
    }
    this.#addUnits(added);
    return changed;
  }

  #addUnits(jobs: readonly Job[]): void {
    for (const unit of this.cluster.units.add(jobs)) {
      if (this.orphanedPlacements.size > 0) {
        unit.assigned = this.orphanedPlacements.get(unit.name);
        this.orphanedPlacements.delete(unit.name);
      }
      if (unit.global && unit.wanted) this.#globalsChanged();
      this.#settle(unit);
    }
  }

  #forget(unit: UnitNode): void {
    if (unit.assigned !== undefined) this.orphanedPlacements.set(unit.name, unit.assigned);
    for (const machine of this.cluster.machinesOf(unit)) this.#leave(unit, machine);
    if (unit.global && unit.wanted) this.#globalsChanged();
    this.misplaced.delete(unit);
    this.queue.delete(unit);
    this.cluster.units.remove(unit);
  }

  /**
   * Removes a unit. The machine becomes dirty if the unit has followers or may have blocked a
   * global unit.
   */
  #leave(unit: UnitNode, machine: MachineNode): void {
    const missed =
      unit.followers !== undefined || machine.globals.length < this.cluster.globalsFor(machine);
    if (missed) this.dirty.add(machine);
    this.cluster.removeFrom(unit, machine);
  }

  /** Places a unit. If it passes all filters and displaces no unit, a clean machine stays clean. */
  #placeTracked(unit: UnitNode, machine: MachineNode): void {
    const { cluster, dirty } = this;
    if (!dirty.has(machine)) {
      const isValid =
        passesAll(unit, machine, cluster) && cluster.victimsOf(unit, machine).length === 0;
      if (!isValid) dirty.add(machine);
    }
    cluster.place(unit, machine);
  }

  #globalsChanged(): void {
    for (const machine of this.cluster.machines.byId.values()) {
      machine.eligibleGlobals = undefined;
      this.dirty.add(machine);
    }
  }

  /**
   * Puts the unit on its assigned machine if the static constraints allow it, and updates the
   * queue.
   */
  #settle(unit: UnitNode): void {
    const home = validAssignedMachine(unit, this.cluster);
    if (unit.machine !== home) {
      if (unit.machine !== undefined) this.#leave(unit, unit.machine);
      if (home !== undefined) this.#placeTracked(unit, home);
    }
    if (unit.assigned !== undefined && home === undefined) this.misplaced.add(unit);
    else this.misplaced.delete(unit);
    if (unit.placeable && home === undefined && !unit.finished) this.queue.add(unit);
    else this.queue.delete(unit);
  }
}

/** The session compares with its own copy, because the caller may change a machine and apply it again. */
function copyOf(machine: MachineInput): Machine {
  const { metadata, capacity } = machine;
  const labels = metadata instanceof Map ? Object.fromEntries(metadata) : { ...metadata };
  return { ...machine, metadata: labels, ...(capacity && { capacity: { ...capacity } }) };
}
