import type { LocalSupervisor } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { fileOn } from "../../state/rollouts/file-on.js";
import { type ParsedUnit, parseUnit, type UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Reads the files of this machine's units. During an update a unit has two: the one that the cluster
 * wants here, and the earlier one that the supervisor still has loaded.
 */
export class UnitFiles {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #machineId: string;
  readonly #supervisor: LocalSupervisor;

  constructor(
    view: ClusterView,
    models: UnitModels,
    machineId: string,
    supervisor: LocalSupervisor,
  ) {
    this.#view = view;
    this.#models = models;
    this.#machineId = machineId;
    this.#supervisor = supervisor;
  }

  /** Returns the file that the cluster wants on this machine. */
  wanted(name: string): ParsedUnit | undefined {
    const file = fileOn(this.#view, name, this.#machineId);
    return file && this.#models.get(name, file);
  }

  /** Returns the file that the supervisor has loaded. */
  loaded(name: string): ParsedUnit | undefined {
    const content = this.#loadedText(name);
    const isWanted = fileOn(this.#view, name, this.#machineId)?.content === content;
    return isWanted ? this.wanted(name) : parseUnit(name, content);
  }

  /** Returns the loaded model of a unit that may have data. Other files are not parsed. */
  loadedWithData(name: string): UnitModel | undefined {
    const mayHaveData = /Volume|Mount|Sticky/.test(this.#loadedText(name));
    return mayHaveData ? this.loaded(name)?.model : undefined;
  }

  isContainer(name: string): boolean {
    return this.#loadedText(name).includes("[Container]");
  }

  /** Tells whether ingress sends requests to a loaded unit. */
  hasIngress(name: string): boolean {
    if (!this.#loadedText(name).includes("Ingress")) return false;
    return this.loaded(name)?.model?.flotilla.ingress !== undefined;
  }

  /** Tells whether a loaded unit gets connections through a network alias or through ingress. */
  isRouted(name: string): boolean {
    const networks = attachmentOf(this.loaded(name)?.model)?.networks ?? [];
    return networks.some(({ aliases }) => aliases.length > 0) || this.hasIngress(name);
  }

  /** Lists the units that start this one, by its `WantedBy=` and `RequiredBy=`. */
  startedBy(name: string): readonly string[] {
    const install = this.wanted(name)?.model?.install;
    return install === undefined ? [] : [...install.wantedBy, ...install.requiredBy];
  }

  #loadedText(name: string): string {
    return this.#supervisor.content(name) ?? "";
  }
}
