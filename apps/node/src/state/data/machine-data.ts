import type { StoredData } from "../placement/placement-constraint.js";
import { modelOf } from "../placement/ties.js";
import { withContainers } from "../units/pods.js";
import type { UnitModels } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { hostDataOf } from "./local-data.js";

/** Data on a machine. Flotilla cannot see whether a path of the host really holds any. */
export type DataItem = StoredData & { readonly isHostPath?: boolean };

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
  on(machine: string): DataItem[] {
    const paths = [...this.#view.scheduledOn(machine)]
      .sort()
      .flatMap((unit) => this.#hostPaths(unit, machine));
    return [...this.#all().filter((one) => one.machine === machine), ...paths];
  }

  /** Lists what a unit would leave behind if it moved now. Sticky=no declares that disposable. */
  leftBy(unit: string): DataItem[] {
    const machine = this.#view.schedule.get(unit)?.value.machine;
    const model = modelOf(unit, this.#view, this.#models);
    if (machine === undefined || model === undefined || this.#isDisposable(unit)) return [];
    const names = new Set([unit, ...withContainers(model).map(({ name }) => name.name)]);
    const stored = this.#all().filter(
      (one) => one.machine === machine && names.has(one.unit ?? ""),
    );
    return [...stored, ...[...names].flatMap((name) => this.#hostPaths(name, machine))];
  }

  /** Tells whether a unit is known to keep no data. A plain service may write anywhere. */
  isStateless(unit: string): boolean {
    const { container, pod } = modelOf(unit, this.#view, this.#models) ?? {};
    if (this.#isDisposable(unit)) return true;
    return (
      (container ?? pod) !== undefined && this.leftBy(container?.pod?.unit ?? unit).length === 0
    );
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

  #hostPaths(unit: string, machine: string): DataItem[] {
    const model = modelOf(unit, this.#view, this.#models);
    if (model === undefined || this.#isDisposable(unit)) return [];
    return hostDataOf(model, this.#view.units.get(unit)?.value.content ?? "").map((path) => {
      const what = `the files of ${unit} in ${path.replaceAll(/\p{Cc}/gu, "?")}`;
      return { machine, what, unit, isHostPath: true };
    });
  }
}
