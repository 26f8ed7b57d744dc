import { stat } from "node:fs/promises";
import { NodeError } from "../../../errors.js";
import { freeBytes, RESERVE_BYTES, runProgram } from "../../volumes/index.js";
import PROBE_REFLINKS from "./probe-reflinks.sh?raw";

/** Adds up the space that copies need on each file system. */
export class Room {
  readonly #needed = new Map<number, number>();
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Throws if the file system of `to` is too full for this copy and the earlier ones. */
  async add(from: string, to: string, bytes: number, purpose?: string): Promise<void> {
    const { dev } = await stat(to);
    const needed = (this.#needed.get(dev) ?? RESERVE_BYTES) + bytes;
    const free = await freeBytes(to);
    if (needed <= free) return void this.#needed.set(dev, needed);
    if (free >= RESERVE_BYTES && (await this.#hasReflinks(from, to))) return;
    const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
    const place = purpose === undefined ? to : `${to} ${purpose}`;
    throw new NodeError(
      "failed",
      `it needs ${mib(needed)} at ${place}, but ${mib(free)} are free`,
      {
        hint: "free some space, or delete another checkpoint with flotilla compose rm-checkpoint; in a Compose file, x-flotilla: { checkpoint: false } on a volume or mount leaves it out of new checkpoints",
      },
    );
  }

  async #hasReflinks(from: string, to: string): Promise<boolean> {
    const probed = runProgram(["sh", "-c", PROBE_REFLINKS, from, to], this.#signal);
    return await probed.then(
      () => true,
      () => false,
    );
  }
}
