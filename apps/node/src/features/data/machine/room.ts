import { stat, statfs } from "node:fs/promises";
import { NodeError } from "../../../errors.js";
import { safeFreeBytes } from "../../images/index.js";
import { freeBytes, RESERVE_BYTES, runProgram } from "../../volumes/index.js";
import PROBE_REFLINKS from "./probe-reflinks.sh?raw";

/** A copy does not fit. */
export class NoRoom extends NodeError {}

/** Adds up the space that copies need on each file system. */
export class Room {
  readonly #needed = new Map<number, number>();
  readonly #signal: AbortSignal;
  readonly #sparesDisk: boolean;

  /** With `sparesDisk`, the copies must also leave so much room that no disk counts as full. */
  constructor(signal: AbortSignal, { sparesDisk }: { readonly sparesDisk: boolean }) {
    this.#sparesDisk = sparesDisk;
    this.#signal = signal;
  }

  /** Throws if the file system of `to` is too full for this copy and the earlier ones. */
  async add(from: string, to: string, bytes: number, purpose?: string): Promise<void> {
    const { dev } = await stat(to);
    const reserve = await this.#reserveAt(to);
    const needed = (this.#needed.get(dev) ?? reserve) + bytes;
    const free = await freeBytes(to);
    if (needed <= free) return void this.#needed.set(dev, needed);
    if (free >= reserve && (await this.#hasReflinks(from, to))) return;
    const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
    const place = purpose === undefined ? to : `${to} ${purpose}`;
    throw new NoRoom("failed", `it needs ${mib(needed)} at ${place}, but ${mib(free)} are free`, {
      hint: "free some space, for example with flotilla compose rm-checkpoint",
    });
  }

  async #reserveAt(path: string): Promise<number> {
    if (!this.#sparesDisk) return RESERVE_BYTES;
    const { blocks, bsize } = await statfs(path);
    return Math.max(RESERVE_BYTES, safeFreeBytes(blocks * bsize));
  }

  async #hasReflinks(from: string, to: string): Promise<boolean> {
    const probed = runProgram(["sh", "-c", PROBE_REFLINKS, from, to], this.#signal);
    return await probed.then(
      () => true,
      () => false,
    );
  }
}
