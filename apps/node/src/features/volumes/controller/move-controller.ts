import type { RequestOp } from "@flotilla/kv";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { Preparation, Successors } from "../../../engine/replacements/successors.js";
import { downMachines } from "../../../state/membership/roster.js";
import { modelOf, volumesOf } from "../../../state/placement/ties.js";
import { encodeRecord } from "../../../state/records.js";
import { holdsNothing, runOf } from "../../../state/runs/run.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { isPrecopied, isWarmingConversion } from "../conversion.js";
import { copyKey } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { policyOf, wantsSnapshots } from "../policy.js";
import { awaitsPrecopy, warmsOnlyForPrecopies } from "../precopy/warming.js";
import type { VolumeControllerOptions } from "./binder.js";
import { type MoveFacts, nextStep } from "./next-step.js";
import { markWrites, switchWrites } from "./switch-writes.js";

/** A failed move is kept this long, for `doctor` and to discard copies that arrive late. */
const FAILURE_KEPT_MS = 3_600_000;

/** Completes or abandons moves and restores. Each takes effect in one transaction. */
export class MoveController implements Controller {
  readonly #options: VolumeControllerOptions;
  readonly #successors: Pick<Successors, "ofVolumeMove"> | undefined;

  constructor(options: VolumeControllerOptions, successors?: Pick<Successors, "ofVolumeMove">) {
    this.#options = options;
    this.#successors = successors;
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
    if (!view.canReadAll("machine", "member", "roster")) return;
    for (const [name, { value, modRevision }] of view.records.volumeCopy) {
      const machine = value.discard ? name.slice(name.indexOf("/") + 1) : undefined;
      if (machine === undefined || view.machines.has(machine)) continue;
      if (downMachines(view).some(({ id }) => id === machine)) continue;
      const key = keys.of("volumeCopy", name);
      const compare = [unchanged(key, modRevision), view.lookup("machine", machine).unchanged];
      await commit(this.#options, leadership, { compare, success: [deleteOp(key)] });
      return;
    }
  }

  #writes(key: string, move: VolumeMove): RequestOp[] {
    const { view, log } = this.#options;
    const { to, volumes, failure } = move;
    if (failure !== undefined) {
      const fetched = volumes.filter(({ fetch }) => fetch);
      const discards = fetched.flatMap((volume) =>
        markWrites(this.#options, volume, to, { discard: true }),
      );
      return Date.now() - failure.at > FAILURE_KEPT_MS ? [...discards, deleteOp(key)] : discards;
    }
    const preparation = this.#prepare(move);
    const step = nextStep(move, {
      refusal: preparation.type === "refused" ? preparation.reason : undefined,
      isUp: (machine) => view.machines.has(machine),
      newCopy: (volume) => view.records.volumeCopy.get(copyKey(volume, to))?.value,
      unitsHaveStopped: this.#haveStopped(move),
      workersHaveStopped: this.#haveStopped({ units: move.stopsFirst ?? [], volumes: [] }),
      conversion: this.#conversionOf(move),
      isPrecopied:
        warmsOnlyForPrecopies(move) && preparation.type === "ready" && !awaitsPrecopy(view, move),
    });
    if (step.type === "wait") return [];
    log.info({ ...step, to, volumes: volumes.map(({ name }) => name) }, "move step");
    const put = (record: VolumeMove): RequestOp[] => [
      putOp(key, encodeRecord("volumeMove", record)),
    ];
    switch (step.type) {
      case "stop-units": {
        const { warming: _warming, ...stopping } = move;
        return put(stopping);
      }
      case "stop-rest": {
        const { stopsFirst: _stopsFirst, ...stopping } = move;
        return put(stopping);
      }
      case "switch":
        return [...switchWrites(this.#options, move), deleteOp(key)];
      case "withdraw":
        return [deleteOp(key)];
      case "fail":
        return put({ ...move, failure: { reason: step.reason, at: Date.now() } });
    }
  }

  /** The target prepares the units' starts while they still run. */
  #prepare({ warming, units, to }: VolumeMove): Preparation {
    return (warming && this.#successors?.ofVolumeMove(units, to)) || { type: "ready" };
  }

  /** A stop before a unit has its new file would be followed by the rollout's own. */
  #conversionOf(move: VolumeMove): MoveFacts["conversion"] {
    if (!isWarmingConversion(move)) return undefined;
    const known = this.#options;
    const names = move.volumes.map(({ name }) => name);
    if (!names.some((name) => wantsSnapshots(known, name))) return "unwanted";
    const isAsked = names.some((name) => policyOf(known, name).snapshots);
    return isAsked && isPrecopied(known.view, move) ? "due" : "early";
  }

  #haveStopped({ units, volumes }: Pick<VolumeMove, "units" | "volumes">): boolean {
    const { view, models } = this.#options;
    const names = new Set(volumes.map(({ name }) => name));
    return [...view.schedule.keys(), ...view.states.keys()].every((unit) => {
      const model = modelOf(unit, view, models);
      const uses = model !== undefined && volumesOf(model).some((name) => names.has(name));
      return !(uses || units.includes(unit)) || holdsNothing(runOf(view, unit));
    });
  }
}
