import type { RequestOp } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { isFinished } from "../../../state/launch.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/registry.js";
import { downMachines } from "../../../state/roster.js";
import { isSticky, modelOf, volumesOf } from "../../../state/ties.js";
import { type CopyName, copyKey } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { stickyRecord, type VolumeControllerOptions } from "./binder.js";
import { nextStep, switchedHome } from "./next-step.js";

/** A failed move is kept this long, for `doctor` and to discard copies that arrive late. */
const FAILURE_KEPT_MS = 3_600_000;

/** Completes or abandons moves and restores. Each takes effect in one transaction. */
export class MoveController implements Controller {
  readonly #options: VolumeControllerOptions;

  constructor(options: VolumeControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<undefined> {
    const { view, keys } = this.#options;
    for (const id of [...view.records.volumeMove.keys()]) {
      const record = view.records.volumeMove.get(id);
      if (record === undefined) continue;
      const key = keys.of("volumeMove", id);
      const success = this.#writes(key, record.value);
      if (success.length === 0) continue;
      const compare = [unchanged(key, record.modRevision)];
      await commit(this.#options, leadership, { compare, success });
    }
    await this.#forgetUnreachableDiscards(leadership);
  }

  /** A machine that was removed from the cluster never confirms a deletion. */
  async #forgetUnreachableDiscards(leadership: number): Promise<void> {
    const { view, keys } = this.#options;
    for (const [name, { value, modRevision }] of view.records.volumeCopy) {
      const machine = value.discard ? name.slice(name.indexOf("/") + 1) : undefined;
      if (machine === undefined || view.machines.has(machine)) continue;
      if (downMachines(view).some(({ id }) => id === machine)) continue;
      const key = keys.of("volumeCopy", name);
      const compare = [unchanged(key, modRevision)];
      await commit(this.#options, leadership, { compare, success: [deleteOp(key)] });
      return;
    }
  }

  #writes(key: string, move: VolumeMove): RequestOp[] {
    const { view, log } = this.#options;
    const { to, volumes, failure } = move;
    if (failure !== undefined) {
      const fetched = volumes.filter(({ fetch }) => fetch);
      const discards = fetched.flatMap((volume) => this.#discard(volume, to));
      return Date.now() - failure.at > FAILURE_KEPT_MS ? [...discards, deleteOp(key)] : discards;
    }
    const step = nextStep(move, {
      isUp: (machine) => view.machines.has(machine),
      newCopy: (volume) => view.records.volumeCopy.get(copyKey(volume, to))?.value,
      unitsHaveStopped: this.#haveStopped(move),
    });
    if (step.type === "wait") return [];
    log.info({ ...step, to, volumes: volumes.map(({ name }) => name) }, "ending a move");
    if (step.type !== "fail") return [...this.#switch(move), deleteOp(key)];
    const failed = { ...move, failure: { reason: step.reason, at: Date.now() } };
    return [putOp(key, encodeRecord("volumeMove", failed))];
  }

  #switch(move: VolumeMove): RequestOp[] {
    const { to, volumes, units } = move;
    const { view, keys, models } = this.#options;
    const home = stickyRecord(view, to);
    const writes: RequestOp[] = [];
    const now = Date.now();
    for (const { name, id, previous, owner, snapshot } of volumes) {
      if (previous) writes.push(...this.#discard({ name, id: previous.id }, previous.machine));
      if (owner !== undefined) continue;
      const known = view.records.volume.get(name)?.value;
      if (known && !previous)
        writes.push(...this.#mark({ name, id: known.id }, known.machine, { replacedAt: now }));
      const made = view.records.volumeCopy.get(copyKey({ name, id }, to))?.value;
      // An orphaned copy that takes effect again has been written to since it was promoted.
      const base = snapshot ? made?.base : undefined;
      const copy = { id, machineName: home.machineName, base };
      const record = switchedHome(known, move, copy, now);
      writes.push(putOp(keys.of("volume", name), encodeRecord("volume", record)));
    }
    for (const unit of units) {
      const model = modelOf(unit, view, models);
      if (model === undefined || !isSticky(model)) continue;
      writes.push(putOp(keys.of("sticky", unit), encodeRecord("sticky", home)));
    }
    return writes;
  }

  #discard(copy: CopyName, machine: string): RequestOp[] {
    return this.#mark(copy, machine, { discard: true });
  }

  #mark(copy: CopyName, machine: string, change: Records["volumeCopy"]): RequestOp[] {
    const { view, keys } = this.#options;
    const key = copyKey(copy, machine);
    const known = view.records.volumeCopy.get(key)?.value;
    if (known === undefined || known.discard) return [];
    const record = encodeRecord("volumeCopy", { ...known, ...change });
    return [putOp(keys.of("volumeCopy", key), record)];
  }

  #haveStopped({ units, volumes }: VolumeMove): boolean {
    const { view, models } = this.#options;
    const names = new Set(volumes.map(({ name }) => name));
    return [...view.schedule.keys(), ...view.states.keys()].every((unit) => {
      const model = modelOf(unit, view, models);
      const uses = model !== undefined && volumesOf(model).some((name) => names.has(name));
      return !(uses || units.includes(unit)) || isFinished(view, unit);
    });
  }
}
