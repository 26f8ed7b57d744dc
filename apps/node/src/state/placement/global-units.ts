import { Scheduler } from "@flotilla/scheduler";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { mayBeGlobal } from "../view/concerned-machines.js";
import type { ViewChanges } from "../view/view-changes.js";
import { jobOf, machineOf } from "./cluster-state.js";

/**
 * Decides which global units run on one machine. That depends only on the global units and on the units
 * of that machine, so the other files of the cluster are never parsed.
 */
export class GlobalUnits {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #unseen: ViewChanges;
  readonly #candidates = new Set<string>();

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    this.#unseen = view.follow();
  }

  /** Returns the same names as the scheduler of the whole cluster would. */
  on(machine: string): readonly string[] {
    const view = this.#view;
    this.#catchUp();
    const record = view.machines.get(machine)?.value;
    if (record === undefined || this.#candidates.size === 0) return [];
    const placed = view.scheduledOn(machine);
    const names = [...new Set([...this.#candidates, ...placed])];
    return Scheduler.of({
      machines: [machineOf(record)],
      units: names.flatMap((name) => jobOf(name, view, this.#models) ?? []),
      placements: new Map([...placed].map((name) => [name, machine])),
    }).globalUnits(machine);
  }

  /** Also drops the models of destroyed units, which nothing else does on a machine that does not lead. */
  #catchUp(): void {
    const { units } = this.#view;
    const changed = this.#unseen.take();
    if (changed.everything) {
      this.#candidates.clear();
      this.#models.keepOnly(units);
    }
    for (const name of changed.everything ? units.keys() : changed.units) {
      const unit = units.get(name)?.value;
      if (unit === undefined) this.#models.forget(name);
      if (mayBeGlobal(unit)) this.#candidates.add(name);
      else this.#candidates.delete(name);
    }
  }
}
