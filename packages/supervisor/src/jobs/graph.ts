import type { MountSection, UnitModel } from "@flotilla/units";
import type { BackingDevice } from "../device/device-of.js";
import { isNetworkMount, mayFail } from "../mount/mount-options.js";
import { neededPaths, prefixesOf } from "../mount/needed-paths.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { inverseOf, type Relation } from "./relations.js";

const NONE: ReadonlySet<string> = new Set();

/** The parts of a unit that the dependency graph needs. */
export interface GraphUnit {
  readonly model: UnitModel;
  /** Settings that are not in the model. */
  readonly settings?: UnitSettings;
  /** Units that this one triggers. It is ordered before them. */
  readonly triggers?: readonly string[];
  /** The unit's slice, which it requires if the slice is loaded. */
  readonly slice?: string | undefined;
  /** The backing device, if the unit waits for devices. */
  readonly device?: BackingDevice | undefined;
}

/** Relations that are read from the settings, by their keys in [Unit]. */
const BY_KEY: readonly (readonly [key: string, relation: Relation])[] = [
  ["PropagatesStopTo", "propagatesStopTo"],
  ["StopPropagatedFrom", "stopPropagatedFrom"],
  ["PropagatesReloadTo", "propagatesReloadTo"],
  ["ReloadPropagatedFrom", "reloadPropagatedFrom"],
  ["JoinsNamespaceOf", "joinsNamespaceOf"],
];

/** The targets that units of each type are ordered before by default (bootup(7)). */
const OF_TYPE: Readonly<Record<string, readonly string[]>> = {
  service: [],
  socket: ["sockets.target"],
  timer: ["timers.target"],
  path: ["paths.target"],
};

/** Dependencies between units, in both directions. Referenced units need not be loaded. */
export class DependencyGraph {
  readonly #edges = new Map<string, Map<Relation, Set<string>>>();

  /** Builds the graph of these units' explicit and default dependencies. */
  static of(units: Iterable<GraphUnit>): DependencyGraph {
    const all = [...units];
    const models = all.map(({ model }) => model);
    const graph = new DependencyGraph();
    for (const unit of all) {
      graph.#addUnit(unit);
      if (unit.model.unit.defaultDependencies) graph.#addDefaults(unit.model);
    }
    const byName = new Map(models.map((model) => [model.name.name, model]));
    for (const model of models) {
      if (model.name.type === "target") graph.#addTargetOrder(model, byName);
    }
    for (const { model, slice } of all) {
      if (slice === undefined || !byName.has(slice)) continue;
      graph.add(model.name.name, "requires", slice);
      graph.add(model.name.name, "after", slice);
    }
    graph.#addMounts(all);
    return graph;
  }

  /** Records `from` → `to` and its inverse; a unit has no relation to itself. */
  add(from: string, relation: Relation, to: string): void {
    if (from === to) return;
    this.#insert(from, relation, to);
    this.#insert(to, inverseOf(relation), from);
  }

  /** Returns the units to which `name` has this relation. */
  get(name: string, relation: Relation): ReadonlySet<string> {
    return this.#edges.get(name)?.get(relation) ?? NONE;
  }

  #insert(from: string, relation: Relation, to: string): void {
    const relations = this.#edges.getOrInsertComputed(from, () => new Map<Relation, Set<string>>());
    const names = relations.getOrInsertComputed(relation, () => new Set<string>());
    names.add(to);
  }

  #addUnit({ model, settings, triggers = [], device }: GraphUnit): void {
    const { name } = model.name;
    const { unit } = model;
    const own = {
      requires: unit.requires,
      requisite: unit.requisite,
      wants: unit.wants,
      bindsTo: unit.bindsTo,
      partOf: unit.partOf,
      upholds: unit.upholds,
      conflicts: unit.conflicts,
      before: unit.before,
      after: unit.after,
      onFailure: unit.onFailure,
      onSuccess: unit.onSuccess,
    };
    for (const [relation, others] of Object.entries(own) as [Relation, readonly string[]][]) {
      for (const other of others) this.add(name, relation, other);
    }
    for (const [key, relation] of BY_KEY) {
      for (const other of settings?.words("Unit", key) ?? []) this.add(name, relation, other);
    }
    for (const socket of settings?.words("Service", "Sockets") ?? []) {
      for (const relation of ["wants", "after", "triggeredBy"] as const) {
        this.add(name, relation, socket);
      }
    }
    if (device) {
      this.add(name, device.relation, device.unit);
      this.add(name, "after", device.unit);
      if (model.mount) this.add(name, "stopPropagatedFrom", device.unit);
    }
    for (const other of triggers) {
      this.add(name, "triggers", other);
      this.add(name, "before", other);
    }
  }

  /**
   * Adds the "Default Dependencies" of systemd.service(5) and the other types: start after system
   * initialization, and stop before shutdown.
   */
  #addDefaults({ name: { name, type }, timer, mount }: UnitModel): void {
    if (mount || type === "automount" || type === "swap") {
      if (mount) this.#addMountDefaults(name, mount);
      else if (type === "swap") this.add(name, "before", "swap.target");
      else {
        this.add(name, "after", "local-fs-pre.target");
        this.add(name, "before", "local-fs.target");
      }
      // Mounts and swaps stay active until the last stage of shutdown.
      this.add(name, "conflicts", "umount.target");
      this.add(name, "before", "umount.target");
      return;
    }
    const before = OF_TYPE[type];
    if (before !== undefined) {
      this.add(name, "requires", "sysinit.target");
      this.add(name, "after", "sysinit.target");
      for (const target of before) this.add(name, "before", target);
    }
    if (type === "service") this.add(name, "after", "basic.target");
    if (timer?.triggers.some(({ base }) => base === "calendar")) {
      for (const target of ["time-set.target", "time-sync.target"]) this.add(name, "after", target);
    }
    this.add(name, "conflicts", "shutdown.target");
    this.add(name, "before", "shutdown.target");
  }

  /** "Default Dependencies" of systemd.mount(5). */
  #addMountDefaults(name: string, mount: MountSection): void {
    const target = isNetworkMount(mount) ? "remote-fs" : "local-fs";
    this.add(name, "after", `${target}-pre.target`);
    if (!mayFail(mount)) this.add(name, "before", `${target}.target`);
    if (isNetworkMount(mount)) {
      this.add(name, "after", "network.target");
      this.add(name, "after", "network-online.target");
      this.add(name, "wants", "network-online.target");
    }
    if (mount.type === "tmpfs") this.add(name, "after", "swap.target");
  }

  /** Makes units depend on the loaded mounts for the paths they need, and for their parents. */
  #addMounts(units: readonly GraphUnit[]): void {
    const mounts = new Map(
      units.flatMap(({ model }) => (model.mount ? [[model.mount.where, model.name.name]] : [])),
    );
    if (mounts.size === 0) return;
    for (const { model, settings } of units) {
      if (!settings) continue;
      for (const path of neededPaths(model, settings)) {
        for (const place of prefixesOf(path)) {
          const mount = mounts.get(place);
          if (mount === undefined) continue;
          this.add(model.name.name, "requires", mount);
          this.add(model.name.name, "after", mount);
        }
      }
    }
  }

  /** systemd.target(5): a target comes after what it pulls in, unless that is ordered after it. */
  #addTargetOrder(model: UnitModel, byName: ReadonlyMap<string, UnitModel>): void {
    const name = model.name.name;
    if (!model.unit.defaultDependencies) return;
    for (const relation of ["requires", "wants", "bindsTo", "upholds"] as const) {
      for (const other of this.get(name, relation)) {
        const otherHasDefaults = byName.get(other)?.unit.defaultDependencies ?? false;
        if (otherHasDefaults && !this.get(name, "before").has(other))
          this.add(name, "after", other);
      }
    }
  }
}
