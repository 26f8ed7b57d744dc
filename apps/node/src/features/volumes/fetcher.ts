import { messageOf, sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { Serial } from "../../serial.js";
import { type VolumeContext, waitUntil } from "./context.js";
import { convertedBy } from "./conversion.js";
import { convertLive } from "./convert-live.js";
import type { CopySource, PrecopySource, SourceRequest } from "./copy-source.js";
import type { LocalVolumes } from "./local-volumes.js";
import type { VolumeMove } from "./placement.js";
import { precopy } from "./precopy/precopy.js";

type MovedVolume = VolumeMove["volumes"][number];

/** The state that the copies of one move share. */
interface MoveProgress {
  /** Tells whether the move keeps units from starting, until it is over. */
  readonly blocksStarts: () => boolean;
  /** Lets one volume at a time use the network and the disks. */
  readonly turns: Serial;
  readonly signal: AbortSignal;
}

/** Pauses between attempts, in milliseconds. The source's daemon may be restarting. */
const RETRY_MS = [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000];

/** Fetches and verifies the volumes that are being moved to this machine, and converts its own. */
export class Fetcher {
  readonly #context: VolumeContext;
  readonly #local: LocalVolumes;
  readonly #source: CopySource & PrecopySource;
  readonly #running = new Map<string, AbortController>();

  constructor(context: VolumeContext, local: LocalVolumes, source: CopySource & PrecopySource) {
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
      const abort = new AbortController();
      this.#running.set(id, abort);
      const blocksStarts = (): boolean => {
        const current = view.records.volumeMove.get(id)?.value;
        return current !== undefined && !current.warming && current.failure === undefined;
      };
      this.#copyAll(move, blocksStarts, abort.signal);
    }
  }

  #copyAll(move: VolumeMove, blocksStarts: () => boolean, signal: AbortSignal): void {
    const converted = convertedBy(move);
    const progress = { blocksStarts, turns: new Serial(), signal };
    // The units stop only when all volumes are precopied, so none can wait for the end of another.
    for (const volume of move.volumes) {
      if (!volume.fetch || volume.snapshot) continue;
      const made = converted.includes(volume)
        ? this.#convert(volume, progress)
        : this.#transfer(volume, progress);
      void this.#report(volume, made, signal);
    }
  }

  /** Records a new copy once it is made, or why it was not. */
  async #report(volume: MovedVolume, made: Promise<void>, signal: AbortSignal): Promise<void> {
    const { log } = this.#context;
    const error = await made.then(() => undefined, messageOf);
    if (error !== undefined && signal.aborted) return;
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
  }

  async #convert(volume: MovedVolume, { blocksStarts, signal }: MoveProgress): Promise<void> {
    // An earlier daemon may have completed it.
    if (await this.#local.disk.has(volume)) return;
    const plain = { name: volume.name, id: volume.previous!.id };
    const conversion = { plain, converted: volume, blocksStarts };
    if (await convertLive(this.#context, this.#local, conversion, signal)) return;
    await waitUntil(this.#context.view, signal, blocksStarts);
    await this.#fetch(volume, signal);
  }

  async #transfer(volume: MovedVolume, progress: MoveProgress): Promise<void> {
    const { blocksStarts, turns, signal } = progress;
    if (volume.precopy && !blocksStarts() && (await this.#tryPrecopy(volume, progress))) return;
    await waitUntil(this.#context.view, signal, blocksStarts);
    await turns.run(() => this.#fetch(volume, signal));
  }

  /** Returns false if the whole volume has to be copied while its units are stopped. */
  async #tryPrecopy(volume: MovedVolume, progress: MoveProgress): Promise<boolean> {
    const { view, log } = this.#context;
    const { blocksStarts, turns, signal } = progress;
    const request = requestFor(volume, signal);
    const untilStartsAreBlocked = async (): Promise<void> => {
      await this.#retry(volume, signal, () => this.#source.precopied(...request));
      await waitUntil(view, signal, blocksStarts);
    };

    try {
      const options = { source: this.#source, request, turns, untilStartsAreBlocked };
      await precopy(this.#local, volume, options);
      return true;
    } catch (error) {
      const lacksRoom = NodeError.is(error) && error.code === "volume-conflict";
      if (lacksRoom || signal.aborted) throw error;
      log.warn({ volume: volume.name, reason: messageOf(error) }, "cannot copy a volume in use");
    }
    await untilStartsAreBlocked();
    return false;
  }

  #fetch(volume: MovedVolume, signal: AbortSignal): Promise<void> {
    const request = requestFor(volume, signal);
    return this.#retry(volume, signal, async () => {
      // A copy gets its name only after it was verified.
      if (await this.#local.disk.has(volume)) return;
      await this.#source.released(...request);
      const archive = await this.#source.archive(...request);
      const digest = (): Promise<string> => this.#source.digest(...request);
      await this.#local.receive(volume, archive, signal, digest, volume.relocation?.destination);
    });
  }

  async #retry(
    { name }: MovedVolume,
    signal: AbortSignal,
    work: () => Promise<void>,
  ): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await work();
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

function requestFor(volume: MovedVolume, signal: AbortSignal): SourceRequest {
  const { name, previous = { machine: "", id: "" } } = volume;
  return [previous.machine, { name, id: previous.id }, signal];
}
