import type { RegistryKeys } from "../keys.js";
import { belongsOn } from "../placement/belongs-on.js";
import type { ClusterView } from "../view/cluster-view.js";
import type { UnitModels } from "./unit-models.js";

/** The keys of `Store=NAME` are below `PREFIX/NAME/`. No view follows them. */
export function storesPrefix(keys: RegistryKeys): string {
  return `${keys.privatePrefix}stores/`;
}

/** Finds the units that have `Store=`, without parsing the others. */
export class ContainerStores {
  readonly #models: UnitModels;
  #known = { version: -1, stores: new Map<string, string>() };

  constructor(models: UnitModels) {
    this.#models = models;
  }

  /** Returns the name of each unit's store. */
  byUnit(view: ClusterView): ReadonlyMap<string, string> {
    const version = view.versionOf("unit");
    if (version === this.#known.version) return this.#known.stores;
    const stores = new Map<string, string>();
    for (const [unit, { value }] of view.units) {
      const store =
        value.content.includes("Store") && this.#models.get(unit, value).model?.flotilla.store;
      if (store) stores.set(unit, store);
    }
    this.#known = { version, stores };
    return stores;
  }

  /** Whether a unit with this store belongs on the machine. */
  isUsedOn(view: ClusterView, store: string, machine: string): boolean {
    return [...this.byUnit(view)].some(([unit, name]) => {
      if (name !== store) return false;
      const file = view.units.get(unit)?.value;
      const model = file && this.#models.get(unit, file).model;
      return model !== undefined && belongsOn(model, machine, view);
    });
  }
}
