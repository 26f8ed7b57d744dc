import type { UnitModel } from "@flotilla/units";
import { BUILTIN_TARGETS } from "@flotilla/units/internal";
import { type BackingDevice, backingDevice, hasUdev } from "./device/device-of.js";
import { NeededDevices } from "./device/needed-devices.js";
import { SupervisorError } from "./errors.js";
import { DependencyGraph } from "./jobs/graph.js";
import { isDown } from "./jobs/job-type.js";
import type { SliceControl } from "./slice/limits.js";
import { sliceOf, slicesAround } from "./slice/slices.js";
import { type HandedListener, SocketUnit } from "./socket/socket-unit.js";
import { TriggeringUnit } from "./triggering-unit.js";
import type { ActiveState, JobMode } from "./types.js";
import type { ManagedUnit, UnitDefinition } from "./unit.js";
import type { Definition, UnitEntry } from "./unit-entry.js";

/** The unit types for which IgnoreOnIsolate= defaults to yes. */
const STAYS_ON_ISOLATE = /\.(?:slice|device|mount|automount|swap)$/;

/** The loaded units and their dependency graph. */
export class LoadedUnits {
  readonly #entries = new Map<string, UnitEntry>();
  readonly #activeElsewhere: { has(unit: string): boolean };
  #graph: DependencyGraph | undefined;
  readonly #neededDevices = new NeededDevices();
  readonly #waitsForDevices = hasUdev();

  /**
   * `activeElsewhere` lists units, besides the boot targets, that are active without being loaded.
   */
  constructor(activeElsewhere: readonly string[] | { has(unit: string): boolean }) {
    this.#activeElsewhere = "has" in activeElsewhere ? activeElsewhere : new Set(activeElsewhere);
  }

  get(name: string): UnitEntry | undefined {
    return this.#entries.get(name);
  }

  /** Returns the unit's state machine, which exists once a usable definition has been loaded. */
  managed(name: string): ManagedUnit | undefined {
    return this.#entries.get(name)?.managed;
  }

  all(): readonly UnitEntry[] {
    return [...this.#entries.values()];
  }

  /** Returns the units that an isolate request may stop, and whose jobs it cancels. */
  isolated(): readonly string[] {
    return this.all()
      .map(({ name }) => name)
      .filter((name) => !this.flag(name, "IgnoreOnIsolate", STAYS_ON_ISOLATE.test(name)));
  }

  /** Adds or replaces a definition. `make` creates the state machine if there is none. */
  put(
    name: string,
    definition: Definition,
    loadedAt: number,
    make: (entry: UnitEntry, definition: UnitDefinition) => ManagedUnit,
  ): UnitEntry {
    const entry: UnitEntry = this.#entries.get(name) ?? {
      name,
      definition,
      managed: undefined,
      loadedAt,
      times: {},
    };
    this.#entries.set(name, entry);
    entry.definition = definition;
    const { model, settings, content } = definition;
    if (model && settings) {
      if (entry.managed) entry.managed.replace({ model, settings, content });
      else entry.managed = make(entry, { model, settings, content });
    }
    delete entry.isImplied;
    this.#neededDevices.set(name, model, this.#deviceOf(model));
    this.#graph = undefined;
    return entry;
  }

  delete(name: string): void {
    this.#entries.delete(name);
    this.#neededDevices.set(name, undefined, undefined);
    this.#graph = undefined;
  }

  /** Returns the device units to load implicitly, and the implicit ones no longer needed. */
  changedDevices(): { readonly missing: readonly string[]; readonly needless: readonly string[] } {
    const { names } = this.#neededDevices;
    return {
      missing: [...names].filter((name) => !this.#entries.has(name)),
      needless: this.all().flatMap((one) =>
        one.isImplied && !names.has(one.name) ? [one.name] : [],
      ),
    };
  }

  #deviceOf(model: UnitModel | undefined): BackingDevice | undefined {
    return model && this.#waitsForDevices ? backingDevice(model) : undefined;
  }

  /** Throws `not-found` for a unit that is not loaded. */
  find(name: string): UnitEntry {
    const entry = this.#entries.get(name);
    if (!entry) throw new SupervisorError("not-found", `Unit ${name} is not loaded`);
    return entry;
  }

  /** Throws `refused` if the unit forbids this manual operation. */
  assertManual(name: string, key: "RefuseManualStart" | "RefuseManualStop"): void {
    if (this.flag(name, key)) throw new SupervisorError("refused", `${name} has ${key}=yes`);
  }

  /** Returns a boolean of [Unit], or `otherwise` if it is unset or the unit is not loaded. */
  flag(name: string, key: string, otherwise = false): boolean {
    const settings = this.#entries.get(name)?.definition.settings;
    return settings?.flag("Unit", key, otherwise) ?? otherwise;
  }

  /** OnFailureJobMode= or OnSuccessJobMode= of a unit. */
  followerMode(name: string, key: "OnFailureJobMode" | "OnSuccessJobMode"): JobMode {
    const settings = this.#entries.get(name)?.definition.settings;
    // OnFailureIsolate= is the legacy boolean form.
    const keys = key === "OnFailureJobMode" ? [key, "OnFailureIsolate"] : [key];
    return (
      settings?.typed<JobMode>("Unit", keys).at(-1) ??
      (key === "OnFailureJobMode" ? "replace" : "fail")
    );
  }

  stateOf(name: string): ActiveState | "builtin" | "absent" {
    const entry = this.#entries.get(name);
    if (entry?.managed && (entry.definition.model || isUp(entry))) return entry.managed.active;
    if (entry) return "absent";
    return BUILTIN_TARGETS.has(name) || this.#activeElsewhere.has(name) ? "builtin" : "absent";
  }

  /** True if a loaded unit names it in Upholds=. Runs on each load, so it avoids the slow graph. */
  isUpheld(name: string): boolean {
    return this.all().some(({ definition }) => definition.model?.unit.upholds.includes(name));
  }

  /** True if the unit is inactive, failed or not loaded, and does not count as built in. */
  isGone(name: string): boolean {
    const state = this.stateOf(name);
    return state === "absent" || (state !== "builtin" && isDown(state));
  }

  get dependencies(): DependencyGraph {
    this.#graph ??= DependencyGraph.of(
      this.all().flatMap(({ definition, managed }) => {
        const { model, settings } = definition;
        if (!model || !settings) return [];
        const triggers = managed instanceof TriggeringUnit ? [managed.triggers] : [];
        const slice = sliceOf(model.name, settings);
        return { model, settings, triggers, slice, device: this.#deviceOf(model) };
      }),
    );
    return this.#graph;
  }

  /** The timers, paths and sockets that start a unit. */
  triggersOf(name: string): readonly TriggeringUnit[] {
    // Each unload discards the graph, so units that stop together would each build it again.
    if (!this.#graph && !this.all().some(({ managed }) => managed instanceof TriggeringUnit))
      return [];
    return [...this.dependencies.get(name, "triggeredBy")].sort().flatMap((other) => {
      const unit = this.managed(other);
      return unit instanceof TriggeringUnit ? [unit] : [];
    });
  }

  /** True if the unit can be started or, for a template, instantiated. */
  canStart(name: string): boolean {
    const entry = this.#entries.get(name);
    return (
      entry?.managed !== undefined || (name.includes("@.") && entry?.definition.load === "loaded")
    );
  }

  /** Returns the socket, path, timer and automount units. Unlike `triggersOf`, it builds no graph. */
  triggers(): readonly TriggeringUnit[] {
    return this.all().flatMap(({ managed }) => (managed instanceof TriggeringUnit ? managed : []));
  }

  /** True if the unit supports reloading or propagates reloads. */
  canReload(name: string): boolean {
    const { service, mount, socket, container } = this.#entries.get(name)?.definition.model ?? {};
    if (mount || container?.reloadCommand || container?.reloadSignal) return true;
    if (service && !socket)
      return service.execReload.length > 0 || service.type === "notify-reload";
    return this.dependencies.get(name, "propagatesReloadTo").size > 0;
  }

  /** Returns the names of a template's per-connection instances. */
  madeOf(template: string): readonly string[] {
    return this.all()
      .filter(({ ofTemplate }) => ofTemplate === template)
      .map(({ name }) => name);
  }

  /** The sockets that a service is handed when it starts. */
  listenersOf(service: string): readonly HandedListener[] {
    return this.triggersOf(service).flatMap((unit) =>
      unit instanceof SocketUnit ? unit.handed : [],
    );
  }

  /**
   * Returns the unit's slice and its ancestors, with the limits of the loaded ones. The default
   * system.slice is included only if it is loaded.
   */
  slicesAround({ model, settings }: UnitDefinition): readonly SliceControl[] {
    const slice = sliceOf(model.name, settings);
    if (slice === undefined) return [];
    if (!this.#entries.has(slice) && !settings.keys("Service").has("Slice")) return [];
    return slicesAround(slice).map((id) => ({
      id,
      ...this.#entries.get(id)?.definition.model?.slice,
    }));
  }
}

/** Neither inactive nor failed. */
export function isUp({ managed }: UnitEntry): boolean {
  return managed !== undefined && managed.active !== "inactive" && managed.active !== "failed";
}
