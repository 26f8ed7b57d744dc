import type { Random } from "../random.js";
import type { DiskWork, LogDisk, Recovered } from "./log-disk.js";

/** Batches that still fit once the disk is full. This models the real log's spare segment. */
const RESERVE_BATCHES = 5;

/**
 * A fast disk model that does no encoding. A crash keeps a random prefix of the unsynced batch. It
 * has no bit rot.
 */
export class EntryDisk implements LogDisk {
  readonly mayRefuse = false;
  #inProgress = 0;
  #survived = 0;
  #reserve = RESERVE_BATCHES;

  begin(batch: readonly DiskWork[]): void {
    this.#inProgress = batch.length;
  }

  sync(): void {
    this.#inProgress = 0;
  }

  keepSnapshot(): void {}

  crash(random: Random): void {
    this.#survived = random.int(this.#inProgress + 1);
    this.#inProgress = 0;
  }

  recover(): Recovered {
    const survived = this.#survived;
    this.#survived = 0;
    this.#reserve = RESERVE_BATCHES;
    return { survived, content: null };
  }

  hasRoom(): boolean {
    return this.#reserve-- > 0;
  }

  rot(): boolean {
    return false;
  }
}
