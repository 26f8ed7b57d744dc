import type { Cluster } from "../cluster/cluster.js";
import type { MachineSet } from "../cluster/machine-set.js";
import type { Preference } from "../cluster/preference.js";
import { machineId } from "../filters/machine-id.js";
import type { MachineNode } from "../model/machine-node.js";
import type { Kind, UnitNode } from "../model/unit-node.js";

/** The state that the planning passes share. */
export interface Scheduling {
  readonly cluster: Cluster;
  readonly preference: Preference;
  readonly candidates: Candidates;
}

/**
 * Selects the machines to try for a unit. They pass the static constraints, and have not refused an
 * equivalent unit since they last changed. The first machine accepts most units, so the equivalence
 * class is looked up only after a refusal.
 */
export class Candidates {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Fills `set` with the unit's candidate machines. */
  of(unit: UnitNode, set: MachineSet): void {
    this.#restrictToEligible(unit, set);
    if (unit.replaces !== undefined) return;
    const { machines } = this.#cluster;
    if (!unit.requests.none) unit.requests.refusals.exclude(set, machines);
    unit.kind?.refusals.exclude(set, machines);
  }

  /** Removes the machines that refused equivalent units. Call it after the first refusal. */
  narrow(unit: UnitNode, set: MachineSet): void {
    if (unit.replaces !== undefined) return;
    const { machines, units } = this.#cluster;
    units.kindOf(unit).refusals.exclude(set, machines);
  }

  /** Fills `set` with the machines to try preemption on. The Kind is that of the whole group. */
  ofPushing(group: readonly UnitNode[], { preemptionRefusals }: Kind, set: MachineSet): void {
    this.#restrictToEligible(group[0]!, set);
    preemptionRefusals.exclude(set, this.#cluster.machines);
  }

  /** Records that preemption on the machine cannot make room for this kind. */
  preemptionFailed({ preemptionRefusals }: Kind, machine: MachineNode): void {
    if (machine.availability === "active") preemptionRefusals.add(machine, this.#cluster.machines);
  }

  /** Returns true if all machines refused an equivalent unit and none has changed since. */
  exhausted(unit: UnitNode): boolean {
    if (unit.replaces !== undefined || this.#closedPreviousMachine(unit) !== undefined)
      return false;
    return unit.kind?.exhaustedAt === this.#cluster.machines.recency.clock;
  }

  exhaust(unit: UnitNode): void {
    this.#cluster.units.kindOf(unit).exhaustedAt = this.#cluster.machines.recency.clock;
  }

  /**
   * Caches a refusal until the machine changes. There are two exceptions. A unit with Replaces=
   * also depends on whether its victims can move to other machines. A machine that is not active
   * treats its own units differently from equivalent ones.
   */
  refused(unit: UnitNode, machine: MachineNode, by: "rules" | "room"): void {
    const { machines, units } = this.#cluster;
    if (machine.availability !== "active" || unit.replaces !== undefined) return;
    if (by === "room") unit.requests.refusals.add(machine, machines);
    else units.kindOf(unit).refusals.add(machine, machines);
  }

  #restrictToEligible(unit: UnitNode, set: MachineSet): void {
    const { fit, byId } = this.#cluster.machines;
    const eligible = fit.eligible(unit.shape);
    if (unit.machineId === undefined) set.copyFrom(eligible);
    else {
      set.clear();
      for (const rank of fit.named(unit.machineId, byId)) {
        const machine = this.#cluster.machines.at(rank);
        if (eligible.has(rank) && machineId.passes(unit, machine, this.#cluster)) set.add(rank);
      }
    }
    for (const id of unit.failedOn) {
      const machine = byId.get(id);
      if (machine !== undefined) set.delete(machine.rank);
    }
    const { closed } = fit;
    if (closed === undefined) return;
    const previous = this.#closedPreviousMachine(unit);
    const back = previous !== undefined && set.has(previous.rank);
    set.removeAll(closed);
    if (back) set.add(previous.rank);
  }

  /** Returns the unit's previous machine if that machine accepts no new units. */
  #closedPreviousMachine({ assigned }: UnitNode): MachineNode | undefined {
    if (assigned === undefined) return undefined;
    const machine = this.#cluster.machines.byId.get(assigned);
    return machine?.availability === "active" ? undefined : machine;
  }
}
