import type { StoredData } from "../placement/placement-constraint.js";
import { modelOf } from "../placement/ties.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { hostDataOf } from "./local-data.js";

/** The data that machines hold. It reads the features' records once, so make one for each decision. */
export class MachineData {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  #stored: readonly StoredData[] | undefined;

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
  }

  /** Lists what would be lost with a machine. */
  on(machine: string): StoredData[] {
    const paths = [...this.#view.scheduledOn(machine)]
      .sort()
      .flatMap((unit) => this.#hostPaths(unit, machine));
    return [...this.#all().filter((one) => one.machine === machine), ...paths];
  }

  #isDisposable(unit: string): boolean {
    const own = modelOf(unit, this.#view, this.#models);
    const pod = own?.container?.pod?.unit;
    return (pod ? modelOf(pod, this.#view, this.#models) : own)?.flotilla.sticky === false;
  }

  #all(): readonly StoredData[] {
    this.#stored ??= this.#view.constraints.flatMap((rule) => rule.storedData?.(this.#view) ?? []);
    return this.#stored;
  }

  #hostPaths(unit: string, machine: string): StoredData[] {
    const model = modelOf(unit, this.#view, this.#models);
    if (model === undefined || this.#isDisposable(unit)) return [];
    return hostDataOf(model, this.#view.units.get(unit)?.value.content ?? "").map((path) => {
      const what = `the files of ${unit} in ${path.replaceAll(/\p{Cc}/gu, "?")}`;
      return { machine, what, unit };
    });
  }
}
