import { messageOf, sleep } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { VolumeContext } from "./context.js";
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

/** Pauses between attempts, in milliseconds. The source's daemon may be restarting. */
const RETRY_MS = [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000];

/** Fetches and verifies the volumes that are being moved to this machine, one per move at a time. */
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
      if (move.warming) continue;
      const abort = new AbortController();
      this.#running.set(id, abort);
      void this.#fetchAll(move, abort.signal);
    }
  }

  async #fetchAll({ volumes }: VolumeMove, signal: AbortSignal): Promise<void> {
    const { log } = this.#context;
    for (const volume of volumes.filter(({ fetch, snapshot }) => fetch && !snapshot)) {
      const error = await this.#fetch(volume, signal).then(() => undefined, messageOf);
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
      if (error !== undefined) return;
    }
  }

  async #fetch(volume: VolumeMove["volumes"][number], signal: AbortSignal): Promise<void> {
    const { name, previous = { machine: "", id: "" } } = volume;
    const args = [previous.machine, { name, id: previous.id }, signal] as const;
    // A copy gets its name only after it was verified.
    for (let attempt = 0; !(await this.#local.disk.has(volume)); attempt++) {
      try {
        await this.#source.released(...args);
        const archive = await this.#source.archive(...args);
        await this.#local.receive(volume, archive, signal, () => this.#source.digest(...args));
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
