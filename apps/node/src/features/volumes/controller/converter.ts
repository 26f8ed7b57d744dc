import { randomUUID } from "node:crypto";
import { messageOf } from "@flotilla/internal";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence } from "../../../state/claims.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp } from "../../../state/registry.js";
import { modelOf } from "../../../state/ties.js";
import { TrackedNames } from "../../../state/tracked-names.js";
import { moveBlockers } from "../claims.js";
import { activeMove } from "../placement.js";
import { needsConversion, policiesOf } from "../policy.js";
import { unchangedVolumes } from "../routes/volume-changes.js";
import type { VolumeControllerOptions } from "./binder.js";
import { planMove } from "./plan-move.js";

/** Puts plain volumes that ask for snapshots on btrfs, by a move to their own machine. */
export class Converter implements Controller {
  readonly #options: VolumeControllerOptions;
  readonly #units: TrackedNames;
  /** By volume, the copy whose conversion was started. A move stops units, so a failed one is not repeated. */
  readonly #tried = new Map<string, string>();

  constructor(options: VolumeControllerOptions) {
    this.#options = options;
    this.#units = new TrackedNames(options.view, "units", (name) => this.#wanted(name).length > 0);
  }

  async run(leadership: number): Promise<undefined> {
    const { view, keys, log } = this.#options;
    for (const name of new Set([...this.#units.current()].flatMap((unit) => this.#wanted(unit)))) {
      const home = view.records.volume.get(name)?.value;
      if (home === undefined || this.#tried.get(name) === home.id) continue;
      const moves = [...view.records.volumeMove.values()].flatMap(({ value }) => value.volumes);
      if (moves.some((one) => one.name === name) || !needsConversion(this.#options, name)) continue;
      try {
        const start = { units: [], volumes: [name] };
        const move = planMove(this.#options, start, home.machine, { force: true });
        const volumes = move.volumes.map((one) => one.name);
        if (activeMove(view, { units: move.units, volumes }) !== undefined) continue;
        // A deployment has asked for the conversion, and is complete only with it.
        const isBlocked = moveBlockers(view, move).some(
          ({ operation }) => operation !== "deployment" && operation !== "data-rollback",
        );
        if (isBlocked) continue;
        const fence = claimFence(this.#options);
        const record = putOp(keys.of("volumeMove", randomUUID()), encodeRecord("volumeMove", move));
        const { succeeded } = await commit(this.#options, leadership, {
          compare: [...unchangedVolumes(this.#options), fence.compare],
          success: [record, fence.write],
        });
        if (succeeded) this.#tried.set(name, home.id);
      } catch (error) {
        log.warn({ volume: name, reason: messageOf(error) }, "cannot convert a volume");
      }
    }
  }

  #wanted(unit: string): string[] {
    const model = modelOf(unit, this.#options.view, this.#options.models);
    return (model ? policiesOf(model) : []).flatMap((one) => (one.snapshots ? one.volume : []));
  }
}
