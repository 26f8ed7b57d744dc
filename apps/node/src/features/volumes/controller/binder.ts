import type { KeyValue } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import { commit } from "../../../engine/commit.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { hasHome, isSticky, modelOf, volumesOf } from "../../../state/placement/ties.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { isLeftOver } from "../../../state/units/pods.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { keptCopies, newCopyId } from "../copies.js";
import { awaitsFirstStart } from "../first-start.js";
import { activeMove } from "../placement.js";
import { chooseHome } from "./homes.js";

/** The parts that the volume controllers depend on. */
export interface VolumeControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly log: Logger;
}

/** Returns the record that keeps a sticky unit on a machine. */
export function stickyRecord(view: ClusterView, machine: string): Records["sticky"] {
  const directoryId = view.machines.get(machine)?.value.directoryId;
  return {
    machine,
    machineName: nameOfMachine(view, machine),
    ...(directoryId && { directoryId }),
  };
}

/**
 * Records the machine of each new volume and sticky unit once the scheduler has chosen one. It runs
 * before each plan, so no plan moves such a unit first. The unit does not start until the record names
 * its machine. If units that share a volume were placed apart, the next plan brings them together.
 */
export class Binder {
  readonly #options: VolumeControllerOptions;
  readonly #withHome: TrackedNames;

  constructor(options: VolumeControllerOptions) {
    this.#options = options;
    this.#withHome = new TrackedNames(options.view, "units", (name) => {
      const model = this.#model(name);
      return model !== undefined && hasHome(model);
    });
  }

  async run(leadership: number): Promise<void> {
    const { view, keys } = this.#options;
    for (const name of [...this.#withHome.current()]) await this.#bind(name, leadership);
    for (const [name, { value, modRevision }] of [...view.records.sticky]) {
      if (unreadableOfUnit(view, name) !== undefined) continue;
      const model = this.#model(name);
      const isGone =
        model === undefined || isLeftOver(view.units.get(name)?.value.content ?? "", view);
      const isPermanent = isGone ? !value.untilStart : isSticky(model);
      if (isPermanent || awaitsFirstStart(name, value, view)) continue;
      const key = keys.of("sticky", name);
      const compare = [unchanged(key, modRevision), view.lookup("unit", name).unchanged];
      await commit(this.#options, leadership, { compare, success: [deleteOp(key)] });
    }
  }

  async #bind(unit: string, leadership: number): Promise<void> {
    const { view } = this.#options;
    const model = this.#model(unit);
    const placed = view.schedule.get(unit)?.value.machine;
    if (model === undefined || placed === undefined) return;
    const volumes = volumesOf(model).filter((name) => view.isAbsent("volume", name));
    const isNewlySticky = isSticky(model) && view.isAbsent("sticky", unit);
    if (volumes.length === 0 && !isNewlySticky) return;
    if (activeMove(view, { units: [unit], volumes }) !== undefined) return;
    // Data without a record is from an earlier cluster, or newer than a restored store.
    const found = keptCopies(view).filter(({ name }) => volumes.includes(name));
    const home = found[0]?.machine ?? this.#choose(model, placed);
    // The next plan takes the unit off a machine that is down, unless other data ties it there.
    if (found.length === 0 && !isNewlySticky && !view.machines.has(home)) return;
    for (const name of volumes) {
      const { machine = home, id = newCopyId() } = found.find((copy) => copy.name === name) ?? {};
      const { machineName } = stickyRecord(view, machine);
      await this.#create("volume", name, { machine, machineName, id }, leadership);
    }
    if (isNewlySticky) await this.#create("sticky", unit, stickyRecord(view, home), leadership);
  }

  #choose(model: UnitModel, placed: string): string {
    const { view, planner } = this.#options;
    const all = [...this.#withHome.current()].flatMap((name) => this.#model(name) ?? []);
    const own = { units: [model.name.name], volumes: volumesOf(model) };
    return chooseHome(view, planner.current(), own, all, placed) ?? placed;
  }

  /** Rejects if the record was not written, so that no plan follows without it. */
  async #create<Kind extends "volume" | "sticky">(
    kind: Kind,
    name: string,
    record: Records[Kind],
    leadership: number,
  ): Promise<void> {
    const { keys, log } = this.#options;
    const key = keys.of(kind, name);
    const { succeeded } = await commit(this.#options, leadership, {
      compare: [unchanged(key, 0)],
      success: [putOp(key, encodeRecord(kind, record))],
    });
    if (!succeeded) throw new Error(`cannot bind ${name}: a concurrent change came first`);
    log.info({ kind, name, machine: record.machine }, "bound to its machine");
  }

  #model(name: string): UnitModel | undefined {
    return modelOf(name, this.#options.view, this.#options.models);
  }
}
