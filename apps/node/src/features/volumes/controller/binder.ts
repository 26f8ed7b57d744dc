import type { KeyValue, RequestOp } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import { commit } from "../../../engine/commit.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { isDistant } from "../../../state/membership/distant.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { modelOf, volumesOf } from "../../../state/placement/ties.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { isLeftOver, withContainers } from "../../../state/units/pods.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { allModels } from "../catalog.js";
import { keptCopies, newCopyId, type VolumeCopy } from "../copies.js";
import { companionsOf } from "../move-group.js";
import { activeMove } from "../placement.js";
import {
  anonymousCopies,
  anonymousHome,
  awaitsFirstStart,
  declaresHome,
  hasStagedData,
  stillMounted,
} from "../unit-homes.js";
import { destinationOf, writtenUploads } from "../written-uploads.js";
import { chooseHome } from "./homes.js";

type Home = Records["sticky"];

/** The parts that the volume controllers depend on. */
export interface VolumeControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly log: Logger;
}

/** Returns the record that keeps a unit on a machine. */
export function stickyRecord(view: ClusterView, machine: string): Home {
  const directoryId = view.machines.get(machine)?.value.directoryId;
  return {
    machine,
    machineName: nameOfMachine(view, machine),
    ...(directoryId && { directoryId }),
  };
}

/** Tells whether the record of any volume's copy, or of any write to an upload, is unreadable. */
function lacksCopies(view: ClusterView): boolean {
  return view
    .unreadableRecords()
    .some(({ kind }) => kind === "volumeCopy" || kind === "writtenUpload");
}

/** A distant machine must not attract a unit by reporting its data, so its copies count only if it has the unit. */
function mayTie<Copy extends { readonly machine: string }>(
  copies: readonly Copy[],
  machinesOfUnit: readonly (string | undefined)[],
  view: ClusterView,
): Copy[] {
  return copies.filter(
    ({ machine }) => !isDistant(view, machine) || machinesOfUnit.includes(machine),
  );
}

/**
 * Records the machine of each new volume, and the home of each unit with data of its own. It runs before
 * each plan, so no plan moves such a unit first. A unit with a named volume or Sticky=yes does not start
 * until the record names its machine. If units that share a volume were placed apart, the next plan
 * brings them together.
 */
export class Binder {
  readonly #options: VolumeControllerOptions;
  readonly #withHome: TrackedNames;
  /** The version of the records at which the homes were last found to be right. */
  #settled = -1;

  constructor(options: VolumeControllerOptions) {
    this.#options = options;
    this.#withHome = new TrackedNames(options.view, "units", (name) => {
      const model = this.#model(name);
      return model !== undefined && (volumesOf(model).length > 0 || this.#declaresHome(model));
    });
  }

  async run(leadership: number): Promise<void> {
    const { view } = this.#options;
    // This comes first, so that a unit's new named volume joins its anonymous ones.
    await this.#updateHomes(leadership);
    for (const name of [...this.#withHome.current()]) await this.#bind(name, leadership);
    for (const [name, { value }] of [...view.records.sticky]) {
      if (!value.untilStart || awaitsFirstStart(name, value, view)) continue;
      await this.#updateHome(name, anonymousCopies(view).get(name) ?? [], leadership);
    }
  }

  async #updateHomes(leadership: number): Promise<void> {
    const { view } = this.#options;
    const version = view.versionOf(
      "unit",
      "desired",
      "schedule",
      "member",
      "sticky",
      "volumeCopy",
      "volumeMove",
      "writtenUpload",
    );
    if (version === this.#settled) return;

    const copies = anonymousCopies(view);
    const writers = writtenUploads(view).map(({ unit }) => unit);
    for (const unit of new Set([...copies.keys(), ...writers, ...view.records.sticky.keys()])) {
      await this.#updateHome(unit, copies.get(unit) ?? [], leadership);
    }
    // After a write, the version is another, and the next run checks the result.
    this.#settled = version;
  }

  async #updateHome(
    unit: string,
    copies: readonly VolumeCopy[],
    leadership: number,
  ): Promise<void> {
    const { view, keys } = this.#options;
    const { value: recorded, modRevision = 0 } = view.records.sticky.get(unit) ?? {};
    if (recorded === undefined && !view.isAbsent("sticky", unit)) return;
    if (unreadableOfUnit(view, unit) !== undefined) return;
    const home = this.#homeFor(unit, copies, recorded);
    if (home === recorded) return;
    // The unit's data may be in a copy that cannot be read.
    if (recorded?.anonymous && home?.machine !== recorded.machine && lacksCopies(view)) return;

    const key = keys.of("sticky", unit);
    const write = home === undefined ? deleteOp(key) : putOp(key, encodeRecord("sticky", home));
    const returns = recorded === undefined && home?.upload ? this.#undoDrain(unit, home) : [];
    const { succeeded } = await commit(this.#options, leadership, {
      compare: [unchanged(key, modRevision), view.lookup("unit", unit).unchanged],
      success: [write, ...returns],
    });
    // No plan may follow without the record.
    if (!succeeded && recorded === undefined)
      throw new Error(`cannot bind ${unit}: a concurrent change came first`);
  }

  /**
   * Returns the writes that put a unit back on a draining machine, which found its writes only as it
   * stopped it. No plan would, because such a machine accepts no unit.
   */
  #undoDrain(unit: string, { machine }: Home): RequestOp[] {
    const { view, keys } = this.#options;
    const { availability, schedulable } = view.machines.get(machine)?.value ?? {};
    const whole = this.#model(this.#model(unit)?.container?.pod?.unit ?? unit);
    if (availability !== "draining" || !schedulable || whole === undefined) return [];

    const names = [whole, ...companionsOf([whole], allModels(this.#options))]
      .filter(({ fleet }) => !fleet.global)
      .flatMap(withContainers)
      .map(({ name }) => name.name);
    const record = encodeRecord("schedule", { machine, reason: "it has written to an upload" });
    return [...new Set(names)]
      .filter((name) => view.isAbsent("schedule", name))
      .filter((name) => (view.desired.get(name)?.value.state ?? "inactive") !== "inactive")
      .map((name) => putOp(keys.of("schedule", name), record));
  }

  /** Returns the record that a unit should have. That is `recorded` itself if nothing is to change. */
  #homeFor(unit: string, all: readonly VolumeCopy[], recorded: Home | undefined): Home | undefined {
    const { view } = this.#options;
    if (recorded && awaitsFirstStart(unit, recorded, view)) return recorded;
    const isLeft = isLeftOver(view.units.get(unit)?.value.content ?? "", view);
    const model = isLeft ? undefined : this.#model(unit);
    const isLasting = recorded !== undefined && !recorded.anonymous && !recorded.untilStart;
    if (model === undefined && isLasting) return recorded;
    if (model !== undefined && this.#declaresHome(model) && recorded !== undefined) {
      const { anonymous: _anonymous, untilStart: _untilStart, ...lasting } = recorded;
      return isLasting ? recorded : lasting;
    }

    // A pod decides for its containers.
    const pod = model?.container?.pod?.unit;
    const { flotilla, fleet } = (pod === undefined ? model : this.#model(pod)) ?? {};
    if (isExtraInstance(pod ?? unit, view)) return recorded;
    if (flotilla?.sticky === false || fleet?.global) return undefined;
    if (recorded?.anonymous && hasStagedData(unit, view)) return recorded;

    const volumes = model === undefined ? all : stillMounted(all, model);
    const uploads = writtenUploads(view).filter((copy) =>
      model === undefined ? copy.unit === unit : destinationOf(copy, model),
    );
    const placed = view.schedule.get(pod ?? unit)?.value.machine;
    const copies = mayTie([...volumes, ...uploads], [placed, recorded?.machine], view);
    const machine = anonymousHome({ copies, recorded, placed, isGone: model === undefined }, view);
    if (machine === undefined) return undefined;
    const upload = volumes.length === 0;
    const isRecorded =
      recorded?.anonymous && recorded.machine === machine && (recorded.upload ?? false) === upload;
    if (isRecorded) return recorded;
    return { ...stickyRecord(view, machine), anonymous: true, ...(upload && { upload }) };
  }

  async #bind(unit: string, leadership: number): Promise<void> {
    const { view } = this.#options;
    const model = this.#model(unit);
    const placed = view.schedule.get(unit)?.value.machine;
    if (model === undefined || placed === undefined) return;
    const volumes = volumesOf(model).filter((name) => view.isAbsent("volume", name));
    const isNewlySticky = view.isAbsent("sticky", unit) && this.#declaresHome(model);
    if (volumes.length === 0 && !isNewlySticky) return;
    if (activeMove(view, { units: [unit], volumes }) !== undefined) return;
    // Data without a record is from an earlier cluster, or newer than a restored store.
    const reported = keptCopies(view).filter(({ name }) => volumes.includes(name));
    const found = mayTie(reported, [placed], view);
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

  #declaresHome(model: UnitModel): boolean {
    return declaresHome(model, this.#options.view.units.get(model.name.name)?.value.content ?? "");
  }

  #model(name: string): UnitModel | undefined {
    return modelOf(name, this.#options.view, this.#options.models);
  }
}
