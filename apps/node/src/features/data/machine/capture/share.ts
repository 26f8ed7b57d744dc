import type { UnitModel } from "@flotilla/units";
import type { FeatureContext } from "../../../feature.js";
import { databaseFileWriters } from "../../database-files.js";
import { isBatchOrOneOff } from "../../jobs.js";
import { DataMap, type DataRef } from "../../map.js";
import type { CheckpointRecord, Part } from "../../records.js";
import { replacedBy } from "../../targets.js";
import type { CheckpointDisk } from "../checkpoint-disk.js";
import type { Holds } from "../holds.js";
import type { Copy } from "./copy.js";
import type { Flusher } from "./flusher.js";
import { Pause, type PauseOptions } from "./pause.js";

/** The parts of the daemon that {@link CaptureShare} uses. */
export interface ShareOptions extends PauseOptions, Pick<FeatureContext, "view" | "models"> {
  readonly disk: CheckpointDisk;
  readonly holds: PauseOptions["holds"] & Pick<Holds, "published">;
  readonly flusher: Pick<Flusher, "mustStop" | "flush">;
}

/** The reason that a writer shows while its start waits. */
export const PAUSED = "it was paused for a checkpoint";
/** The same, while its data is replaced. */
export const REPLACING = "its data is being put in place";

/**
 * Captures this machine's parts of a checkpoint, and stops the users of files that are replaced in place.
 * The leader calls the steps in the order of `OPERATIONS`.
 */
export class CaptureShare {
  readonly #options: ShareOptions;
  readonly #id: string;
  readonly #record: CheckpointRecord;
  readonly #signal: AbortSignal;
  readonly #pause: Pause;
  /** The parts that are copied, because they have no snapshots. */
  readonly #copied: readonly Part[];
  /** The data whose files are replaced in place. */
  readonly #replaced: readonly DataRef[];
  /** The copies that have begun before the pause. */
  readonly #copies = new Map<Part, Copy>();
  /** The writers that were to be frozen, but would lose data that way. */
  readonly #stoppedInstead = new Set<string>();

  /** `record` has only this machine's parts. */
  constructor(options: ShareOptions, id: string, record: CheckpointRecord, signal: AbortSignal) {
    this.#options = options;
    this.#id = id;
    this.#record = record;
    this.#signal = signal;
    this.#copied = record.parts.filter(({ method }) => method === "copy");
    const inPlace = record.staged?.targets.filter((target) => target.inPlace) ?? [];
    this.#replaced = inPlace.flatMap(replacedBy);
    this.#pause = new Pause(options, {
      stopped: (model) => this.stops(model),
      frozen: (model) => this.#writes(model, pausedBy("freeze", record.parts)),
      reason: record.restore ? REPLACING : PAUSED,
    });
  }

  /** Tells whether the capture stops a unit. */
  stops(model: UnitModel): boolean {
    return (
      this.#stoppedInstead.has(model.name.name) ||
      this.#writes(model, pausedBy("stop", this.#record.parts)) ||
      new DataMap(this.#options).mustRestart(model, this.#replaced)
    );
  }

  /** Copies the data while its writers run, and has them save what they keep in memory. */
  async precopy(): Promise<void> {
    const { disk, flusher } = this.#options;
    const { parts, staged } = this.#record;
    for (const part of this.#partsWithoutCopy()) {
      const copy = await disk.openCopy(this.#id, part, this.#signal, staged?.targets);
      if (copy !== undefined) this.#copies.set(part, copy);
    }
    await this.#catchUp();

    // Find the writers that save their data only when they stop.
    const before = parts.flatMap((part) => part.before ?? []);
    for (const unit of this.#servicesOf(pausedBy("freeze", this.#copied))) {
      if (await flusher.mustStop(unit, before, this.#signal)) this.#stoppedInstead.add(unit);
    }
    for (const part of pausedBy("freeze", this.#copied)) {
      for (const unit of databaseFileWriters(this.#options, part)) this.#stoppedInstead.add(unit);
    }

    // Have the writers save what is in memory, and copy that too.
    const flushed = parts.filter((part) => part.pause === "freeze" || part.before);
    for (const unit of this.#servicesOf(flushed)) await flusher.flush(unit, before, this.#signal);
    await this.#catchUp();
  }

  /** Stops the writers that must stop and serve no requests. The others keep serving meanwhile. */
  async stopWorkers(): Promise<void> {
    const { workers = [] } = this.#record;
    const { units } = await this.#pause.stop(this.#signal, ({ name }) =>
      workers.includes(name.name),
    );
    if (units.length > 0) await this.#catchUp();
  }

  /** Stops the writers that cannot be frozen, and prepares the freeze of the others. */
  async stop(): Promise<void> {
    const { disk, holds } = this.#options;
    const { parts } = this.#record;
    const stopsAny =
      this.#stoppedInstead.size + this.#replaced.length + pausedBy("stop", parts).length > 0;
    if (stopsAny) await this.#pause.stop(this.#signal);
    if (parts.length === 0) return;

    await this.#pause.settle(this.#signal);
    // Publish the stops, or the deployment would take a stopped writer for a failed or ready one.
    await Promise.all([disk.flush(parts), stopsAny && holds.published()]);
  }

  /** Freezes the writers that still run. */
  async freeze(): Promise<void> {
    if (pausedBy("freeze", this.#record.parts).length > 0) await this.#pause.freeze();
  }

  /** Takes the snapshots. Thaws the writers, unless some of their data has yet to be copied. */
  async snapshot(): Promise<void> {
    for (const part of this.#record.parts) {
      if (part.method === "snapshot") await this.#options.disk.snapshot(this.#id, part);
    }
    if (pausedBy("freeze", this.#copied).length === 0) await this.#pause.thaw();
  }

  /** Copies the last changes, lets the writers continue, and syncs. Returns the pause in milliseconds. */
  async copy(): Promise<number> {
    const { disk } = this.#options;
    const copies = [...this.#copies.values()];
    await Promise.all(copies.map((copy) => copy.copyLast()));
    for (const part of this.#partsWithoutCopy()) {
      await disk.copy(this.#id, part, this.#signal, this.#record.staged?.targets);
    }
    await this.resume();

    await Promise.all(copies.map((copy) => copy.finish()));
    await this.close();
    if (this.#copied.length > 0) await disk.sync(this.#signal);
    return Math.ceil(this.#pause.longestMs);
  }

  /** Lets all writers continue. */
  resume(): Promise<void> {
    return this.#pause.resume();
  }

  /** Resolves once nothing writes to the checkpoint. */
  async close(): Promise<void> {
    for (const copy of this.#copies.values()) await copy[Symbol.asyncDispose]();
  }

  /** Copies what has changed since the last pass. */
  async #catchUp(): Promise<void> {
    await Promise.all([...this.#copies.values()].map((copy) => copy.catchUp()));
  }

  #partsWithoutCopy(): Part[] {
    return this.#copied.filter((part) => !this.#copies.has(part));
  }

  /** Checks whether a unit can write to one of the parts. */
  #writes(model: UnitModel, parts: readonly Part[]): boolean {
    return new DataMap(this.#options).writes(model, parts);
  }

  /** Lists the running containers that write to the parts, except jobs. */
  #servicesOf(parts: readonly Part[]): string[] {
    const { holds } = this.#options;
    const services = holds.running(
      (model) => !isBatchOrOneOff(model) && this.#writes(model, parts),
    );
    return services.flatMap(({ name, container }) => (container ? name.name : []));
  }
}

function pausedBy(pause: Part["pause"], parts: readonly Part[]): Part[] {
  return parts.filter((part) => part.pause === pause);
}
