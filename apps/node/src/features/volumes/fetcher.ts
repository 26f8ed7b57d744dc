import { messageOf, sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { type VolumeContext, waitUntil } from "./context.js";
import { convertedBy, isWarmingConversion } from "./conversion.js";
import { convertLive } from "./convert-live.js";
import type { CopyName } from "./copies.js";
import type { LocalVolumes } from "./local-volumes.js";
import type { VolumeMove } from "./placement.js";

/** Reads the original of a volume that is being moved, from the machine that has it. */
export interface CopySource {
  archive(machine: string, copy: CopyName, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>>;
  /** Resolves once the source's units have stopped using it. */
  released(machine: string, copy: CopyName, signal: AbortSignal): Promise<void>;
  digest(machine: string, copy: CopyName, signal: AbortSignal): Promise<string>;
}

type MovedVolume = VolumeMove["volumes"][number];

/** Pauses between attempts, in milliseconds. The source's daemon may be restarting. */
const RETRY_MS = [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000];

/** Fetches and verifies the volumes that are being moved to this machine, and converts its own. */
export class Fetcher {
  readonly #context: VolumeContext;
  readonly #local: LocalVolumes;
  readonly #source: CopySource;
  readonly #running = new Map<string, AbortController>();

  constructor(context: VolumeContext, local: LocalVolumes, source: CopySource) {
    this.#context = context;
    this.#local = local;
    this.#source = source;
  }

  /** Follows the cluster's moves until the signal aborts. */
  start(signal: AbortSignal): void {
    const stop = this.#context.view.onChange(() => this.#reconcile());
    signal.addEventListener("abort", () => {
      stop();
      for (const abort of this.#running.values()) abort.abort();
    });
    this.#reconcile();
  }

  #reconcile(): void {
    const { view, machineId } = this.#context;
    const moves = view.records.volumeMove;
    for (const [id, abort] of this.#running) {
      if (moves.has(id) && moves.get(id)?.value.failure === undefined) continue;
      abort.abort();
      this.#running.delete(id);
    }
    for (const [id, { value: move }] of moves) {
      if (move.to !== machineId || move.failure !== undefined || this.#running.has(id)) continue;
      if (move.warming && !isWarmingConversion(move)) continue;
      const abort = new AbortController();
      this.#running.set(id, abort);
      const isHeld = (): boolean => {
        const current = view.records.volumeMove.get(id)?.value;
        return current !== undefined && !current.warming && current.failure === undefined;
      };
      void this.#copyAll(move, isHeld, abort.signal);
    }
  }

  async #copyAll(move: VolumeMove, isHeld: () => boolean, signal: AbortSignal): Promise<void> {
    const converted = convertedBy(move);
    // The units stop only when all of these are precopied, so they cannot take turns.
    for (const volume of converted) {
      void this.#report(volume, this.#convert(volume, isHeld, signal), signal);
    }
    for (const volume of move.volumes) {
      if (!volume.fetch || volume.snapshot || converted.includes(volume)) continue;
      if (!(await this.#report(volume, this.#fetch(volume, signal), signal))) return;
    }
  }

  /** Records a new copy once it is made, or why it was not. Returns whether it was. */
  async #report(volume: MovedVolume, made: Promise<void>, signal: AbortSignal): Promise<boolean> {
    const { log } = this.#context;
    const error = await made.then(() => undefined, messageOf);
    if (error !== undefined && signal.aborted) return false;
    // The move waits for this record, so only its end stops the attempts.
    do {
      try {
        await this.#local.announce(volume, { ...volume.owner, ...(error && { error }) });
        break;
      } catch (cause) {
        log.warn({ volume: volume.name, reason: messageOf(cause) }, "cannot record a volume");
        await sleep(1_000, signal);
      }
    } while (!signal.aborted);
    return error === undefined;
  }

  async #convert(volume: MovedVolume, isHeld: () => boolean, signal: AbortSignal): Promise<void> {
    // An earlier daemon may have completed it.
    if (await this.#local.disk.has(volume)) return;
    const plain = { name: volume.name, id: volume.previous!.id };
    const conversion = { plain, converted: volume, isHeld };
    if (await convertLive(this.#context, this.#local, conversion, signal)) return;
    await waitUntil(this.#context.view, signal, isHeld);
    await this.#fetch(volume, signal);
  }

  async #fetch(volume: MovedVolume, signal: AbortSignal): Promise<void> {
    const { name, previous = { machine: "", id: "" } } = volume;
    const args = [previous.machine, { name, id: previous.id }, signal] as const;
    // A copy gets its name only after it was verified.
    for (let attempt = 0; !(await this.#local.disk.has(volume)); attempt++) {
      try {
        await this.#source.released(...args);
        const archive = await this.#source.archive(...args);
        const digest = (): Promise<string> => this.#source.digest(...args);
        await this.#local.receive(volume, archive, signal, digest, volume.relocation?.destination);
      } catch (error) {
        const isPermanent = NodeError.is(error) && error.code !== "machine-unreachable";
        const pauseMs = RETRY_MS[attempt];
        if (isPermanent || pauseMs === undefined || signal.aborted) throw error;
        this.#context.log.warn({ volume: name, reason: messageOf(error) }, "copy failed; retrying");
        await sleep(pauseMs, signal);
      }
    }
  }
}
