import type { UnitModel } from "@flotilla/units";
import type { Frozen, Volumes } from "../../../volumes/index.js";
import type { StoppedWriters, UnitFilter, WriterStops } from "../writer-stops.js";

/** The parts of the daemon that pause units. */
export interface PauseOptions extends Pick<Volumes, "freeze"> {
  readonly writerStops: Pick<WriterStops, "stop" | "block" | "running" | "spawned">;
}

/** The units that a capture pauses. One that is in both groups stops. */
export interface Writers {
  readonly stopped: UnitFilter;
  readonly frozen: UnitFilter;
  /** Shown for a unit whose start has to wait. */
  readonly reason: string;
}

/**
 * Pauses the writers of some data on this machine: {@link Pause.stop}, then {@link Pause.freeze}, and
 * {@link Pause.resume} in the end, also after a failure. It is only in memory, so a crash ends it.
 */
export class Pause {
  /** The longest time for which a writer was stopped or frozen, in milliseconds. */
  longestMs = 0;
  readonly #options: PauseOptions;
  readonly #writers: Writers;
  #stops: StoppedWriters[] = [];
  /** Keeps the writers that are to be frozen from starting. */
  #block: Disposable | undefined;
  #frozen: Frozen | undefined;

  constructor(options: PauseOptions, writers: Writers) {
    this.#options = options;
    this.#writers = writers;
  }

  /** Stops the writers that cannot be frozen, or only some of them. Their jobs are left to finish. */
  async stop(signal: AbortSignal, only: UnitFilter = () => true): Promise<StoppedWriters> {
    const { stopped, reason } = this.#writers;
    const isChosen = (model: UnitModel): boolean => stopped(model) && only(model);
    const stop = await this.#options.writerStops.stop(isChosen, signal, reason);
    this.#stops.push(stop);
    return stop;
  }

  /** Keeps the other writers from starting, and waits until those that are starting can be frozen. */
  async settle(signal: AbortSignal): Promise<void> {
    const { writerStops } = this.#options;
    const { frozen, reason } = this.#writers;
    this.#block ??= writerStops.block(frozen, reason);
    await writerStops.spawned(frozen, signal);
  }

  /** Freezes the writers that still run, and returns them. {@link Pause.settle} must precede it. */
  async freeze(): Promise<string[]> {
    const { writerStops, freeze } = this.#options;
    const units = (): string[] =>
      writerStops.running(this.#writers.frozen).map(({ name }) => name.name);
    this.#frozen = await freeze(units);
    return units().sort();
  }

  /** Thaws the frozen writers, and returns the length of their pause. Rejects if a writer ran meanwhile. */
  async thaw(): Promise<number> {
    const frozen = this.#frozen;
    using _block = this.#block;
    this.#frozen = undefined;
    this.#block = undefined;
    const frozenMs = (await frozen?.thaw()) ?? 0;
    this.longestMs = Math.max(this.longestMs, frozenMs);
    return frozenMs;
  }

  /** Lets all writers continue. It can be repeated. */
  async resume(): Promise<void> {
    for (const stop of this.#stops.splice(0)) {
      stop[Symbol.dispose]();
      if (stop.units.length === 0) continue;
      this.longestMs = Math.max(this.longestMs, performance.now() - stop.since);
    }
    await this.thaw();
  }
}
