import type { PreparationHook, PreparationRequest } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import type { MachineUnits } from "../../../agent/machine-units.js";
import { modelOf, volumesOf } from "../../../state/placement/ties.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { policiesOf, waitUntil } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { steadyNow } from "../state.js";

/** Lets units use a standby volume only under its lease, and keeps the helper's deadlines for them. */
export class LeaseHook implements PreparationHook {
  readonly name: string = "standby";
  readonly #context: StandbyContext;
  readonly #deadlineOf: (volume: string) => number | undefined;
  /** The named volumes of each unit that is starting or has processes. */
  readonly #mounts = new Map<string, readonly string[]>();
  /** The helper's deadlines, by unit. One that an earlier flotillad has set is 0 here. */
  readonly #fences = new Map<string, number>();
  /** Units that the helper may have killed. They start again with the lease, whatever Restart= says. */
  readonly #killed = new Set<string>();
  #units: MachineUnits | undefined;

  constructor(context: StandbyContext, deadlineOf: (volume: string) => number | undefined) {
    this.#context = context;
    this.#deadlineOf = deadlineOf;
  }

  /** Takes over the units and deadlines that an earlier flotillad left. */
  start(units: MachineUnits): void {
    const { supervisor, fences } = units;
    this.#units = units;
    for (const { name, mainPid, active } of supervisor.list()) {
      const content = mainPid > 0 || active === "deactivating" ? supervisor.content(name) : "";
      const model = /Volume=|Mount=|Pod=/.test(content ?? "") && parseUnit(name, content!).model;
      if (model && !this.#mounts.has(name)) this.#mounts.set(name, this.#volumesOf(model));
    }
    for (const unit of fences.fenced()) {
      this.#fences.set(unit, 0);
      if (!this.#mounts.has(unit)) void this.release(unit);
    }
  }

  applies(model: UnitModel): boolean {
    return (model.pod ?? model.container) !== undefined;
  }

  async prepare({ name: unit, model, signal, progress }: PreparationRequest): Promise<undefined> {
    const { view, volumes } = this.#context;
    const names = this.#volumesOf(model);
    if (names.length === 0) return;
    const asks = policiesOf(model).some(({ standby }) => standby !== undefined);
    await waitUntil(view, signal, () => {
      const isKnown = this.#units !== undefined && (!asks || view.listed);
      const isLeased = (this.#deadline(names) ?? 0) > steadyNow();
      if (isKnown && !isLeased) progress("waiting: this machine has no lease for its volumes");
      return isKnown && isLeased;
    });
    for (const { name, id } of volumes.local.uses.get(unit) ?? []) {
      const isStale = names.includes(name) && view.records.volume.get(name)?.value.id !== id;
      if (isStale) throw new Error(`volume ${name} was moved or removed`);
    }
    this.#mounts.set(unit, names);
    this.#fence(unit, names);
  }

  /** {@link start} has noted the unit. */
  async adopt(): Promise<undefined> {}

  async release(unit: string): Promise<void> {
    const deadline = this.#fences.get(unit);
    this.#mounts.delete(unit);
    if (deadline === undefined) return;
    if (deadline <= steadyNow() + 1) this.#killed.add(unit);
    this.#fences.delete(unit);
    this.#units?.fences.fence(unit, undefined);
  }

  /** Tells whether a unit on this machine may still write to a volume. */
  isInUse(volume: string): boolean {
    const uses = [...this.#context.volumes.local.uses.values()].flat();
    return [...this.#mounts.values(), uses.map(({ name }) => name)].flat().includes(volume);
  }

  /** Passes the lease's deadlines to the helper. */
  renew(): void {
    for (const [unit, names] of this.#mounts) this.#fence(unit, names);
    if (this.#killed.size > 0) this.#units?.relaunch([...this.#killed]);
    this.#killed.clear();
  }

  #fence(unit: string, names: readonly string[]): void {
    const deadline = this.#deadline(names);
    const known = this.#fences.get(unit);
    if (deadline === undefined || deadline === (known ?? Infinity)) return;
    if (deadline === Infinity) {
      this.#fences.delete(unit);
      this.#units?.fences.fence(unit, undefined);
      return;
    }
    // The helper has killed the unit, which gets a new deadline when it starts again.
    if (this.#hasExpired(unit, known)) return;
    this.#fences.set(unit, deadline);
    this.#units?.fences.fence(unit, deadline - performance.timeOrigin);
  }

  #hasExpired(unit: string, known: number | undefined): boolean {
    if (known === undefined) return false;
    if (known > 0) return known <= steadyNow();
    return (this.#units?.fences.inheritedFence?.(unit) ?? Infinity) <= performance.now();
  }

  /** Returns Infinity if no volume has a standby, and undefined if the deadline must not be extended. */
  #deadline(names: readonly string[]): number | undefined {
    const { view, machineId } = this.#context;
    let earliest = Infinity;
    for (const name of names) {
      const home = view.records.volume.get(name)?.value;
      if (home?.machine !== machineId) return undefined;
      const deadline = home.standby ? this.#deadlineOf(name) : Infinity;
      if (deadline === undefined) return undefined;
      earliest = Math.min(earliest, deadline);
    }
    return earliest;
  }

  /** A container also writes to the volumes of its pod, and outlives the pod's own process. */
  #volumesOf(model: UnitModel): string[] {
    const { view, models } = this.#context;
    const pod = model.container?.pod && modelOf(model.container.pod.unit, view, models);
    return [...new Set([...volumesOf(model), ...(pod ? volumesOf(pod) : [])])];
  }
}
