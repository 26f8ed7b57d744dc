import type { MachineNode } from "../model/machine-node.js";
import { MachineSet } from "./machine-set.js";
import type { Recency } from "./recency.js";

/** The part of Machines that this cache needs. */
interface Context {
  readonly recency: Recency;
  /** The size of a MachineSet. */
  readonly ranks: number;
}

/**
 * A cache of the machines that refused a placement. An entry expires when its machine changes, so
 * add only refusals that depend on that machine alone.
 */
export class RefusalMemory {
  #machines: MachineSet | undefined;
  #asOf = 0;

  /** Removes the machines with a cached refusal from `candidates`. */
  exclude(candidates: MachineSet, context: Context): void {
    this.#refresh(context);
    if (this.#machines !== undefined) candidates.removeAll(this.#machines);
  }

  add({ rank }: MachineNode, context: Context): void {
    this.#refresh(context);
    this.#machines ??= new MachineSet(context.ranks);
    this.#machines.add(rank);
  }

  /** Drops expired entries. A machine with a new rank counts as changed, so no bit goes stale. */
  #refresh({ recency, ranks }: Context): void {
    const machines = this.#machines;
    if (machines !== undefined && machines.words.length !== Math.ceil(ranks / 32)) {
      this.#machines = undefined;
    } else if (machines !== undefined && this.#asOf < recency.clock) {
      recency.since(this.#asOf, ({ rank }) => machines.delete(rank));
    }
    this.#asOf = recency.clock;
  }
}
