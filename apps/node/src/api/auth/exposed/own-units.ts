import { GlobalUnits } from "../../../state/placement/global-units.js";
import { modelOf } from "../../../state/placement/ties.js";
import { servedBy } from "../../../state/runs/launch.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** Lists the units whose files a machine loads. A state that the machine reports adds none. */
export class OwnUnits {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #globals: GlobalUnits;

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    this.#globals = new GlobalUnits(view, models);
  }

  /** Returns the units that are placed on a machine, their pods' containers and their sockets' templates. */
  on(machine: string): ReadonlySet<string> {
    const placed = [...this.#view.scheduledOn(machine), ...this.#globals.on(machine)];
    const parts = placed.flatMap((unit) => {
      const model = modelOf(unit, this.#view, this.#models);
      if (model === undefined) return [];
      const containers = (model.pod?.containers ?? []).map((one) => one.model.name.name);
      const template = servedBy(model);
      return template === undefined ? containers : [template];
    });
    return new Set([...placed, ...parts]);
  }
}
