import { randomUUID } from "node:crypto";
import { backgroundTask } from "../../../background-task.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RolloutGate } from "../../../engine/rollouts/gate.js";
import type { RolloutStep } from "../../../engine/rollouts/next-step.js";
import { NodeError } from "../../../errors.js";
import { claimFence } from "../../../state/data/claims.js";
import { modelOf } from "../../../state/placement/ties.js";
import { encodeRecord } from "../../../state/records.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { putOp } from "../../../state/writes/registry.js";
import { moveBlockers } from "../claims.js";
import { attempt } from "../context.js";
import { isPrecopied, isWarmingConversion } from "../conversion.js";
import { activeMove, type VolumeMove } from "../placement.js";
import { needsConversion, policyOf, snapshotVolumes, snapshotVolumesOfRollout } from "../policy.js";
import { unchangedVolumes } from "../routes/volume-changes.js";
import type { VolumeControllerOptions } from "./binder.js";
import { planMove } from "./plan-move.js";

/** Begins the conversions of plain volumes that ask for snapshots, and holds their rollouts back. */
export class Converter implements Controller, RolloutGate {
  readonly #options: VolumeControllerOptions;
  readonly #units: TrackedNames;
  /** By volume, the copy whose conversion was started. A move stops units, so a failed one is not repeated. */
  readonly #tried = new Map<string, string>();

  constructor(options: VolumeControllerOptions) {
    this.#options = options;
    this.#units = new TrackedNames(options.view, "units", (name) => this.#wanted(name).length > 0);
  }

  async run(leadership: number): Promise<undefined> {
    const { view, log } = this.#options;
    const wanted = new Set([
      ...[...this.#units.current()].flatMap((unit) => this.#wanted(unit)),
      ...[...view.rollouts.keys()].flatMap((name) => snapshotVolumesOfRollout(this.#options, name)),
    ]);
    for (const name of this.#tried.keys()) if (!wanted.has(name)) this.#tried.delete(name);
    for (const name of wanted) {
      await backgroundTask(log, `convert the volume ${name}`).watch(this.#begin(name, leadership));
    }
  }

  /** Replaces no unit while a conversion that the new file asks for can copy without a stop. */
  admit(name: string, step: RolloutStep): RolloutStep {
    if (step.type !== "replace") return step;
    const { view } = this.#options;
    const isCopying = (volume: string): boolean => {
      const move =
        activeMove(view, { units: [], volumes: [volume] }) ?? attempt(() => this.#plan(volume));
      if (move === undefined || NodeError.is(move)) return false;
      return isWarmingConversion(move) && !isPrecopied(view, move);
    };
    return snapshotVolumesOfRollout(this.#options, name).some(isCopying) ? { type: "wait" } : step;
  }

  async #begin(name: string, leadership: number): Promise<void> {
    const { view, keys } = this.#options;
    const move = this.#plan(name);
    if (move === undefined) return;
    const { id } = view.records.volume.get(name)!.value;
    const fence = claimFence(this.#options);
    const record = putOp(keys.of("volumeMove", randomUUID()), encodeRecord("volumeMove", move));
    const { succeeded } = await commit(this.#options, leadership, {
      compare: [...unchangedVolumes(this.#options), fence.compare],
      success: [record, fence.write],
    });
    if (succeeded) this.#tried.set(name, id);
  }

  /** Returns the move that converts a volume, if it can begin now. Throws NodeError if it is impossible. */
  #plan(name: string): VolumeMove | undefined {
    const { view } = this.#options;
    const home = view.records.volume.get(name)?.value;
    if (home === undefined || this.#tried.get(name) === home.id) return undefined;
    const moved = [...view.records.volumeMove.values()].flatMap(({ value }) => value.volumes);
    if (moved.some((one) => one.name === name) || !needsConversion(this.#options, name))
      return undefined;
    const start = { units: [], volumes: [name] };
    const move = planMove(this.#options, start, home.machine, { force: true });
    const volumes = move.volumes.map((one) => one.name);
    // A move that stops the units at once must wait for their new file, or they would restart twice.
    if (!move.warming && !policyOf(this.#options, name).snapshots) return undefined;
    if (activeMove(view, { units: move.units, volumes }) !== undefined) return undefined;
    // A deployment has asked for the conversion, and is complete only with it.
    const isBlocked = moveBlockers(view, move).some(
      ({ operation }) => operation !== "deployment" && operation !== "data-rollback",
    );
    return isBlocked ? undefined : move;
  }

  #wanted(unit: string): string[] {
    return snapshotVolumes(modelOf(unit, this.#options.view, this.#options.models));
  }
}
