import type { Snapshot, Volumes } from "../../volumes/index.js";
import type { Item } from "../items.js";
import { copiesOf, copyOf, filesIn } from "./item-files.js";
import type { Uploader } from "./uploader.js";

/** The group of the btrfs snapshots that backups read. */
export const SNAPSHOT_GROUP = "backup";

/** The temporary btrfs snapshots of some items. Disposing of them deletes them. */
export class VolumeSnapshots implements AsyncDisposable {
  /** They have been taken, or the failure is recorded as their items' outcome. */
  wereAttempted = false;
  readonly #volumes: Volumes;
  readonly #uploader: Uploader;
  readonly #items: readonly Item[];
  readonly #taken: Snapshot[] = [];

  constructor(volumes: Volumes, uploader: Uploader, items: readonly Item[]) {
    this.#volumes = volumes;
    this.#uploader = uploader;
    this.#items = items;
  }

  /** Takes all snapshots at one instant. If they are several, that freezes their writers. */
  async takeTogether(): Promise<void> {
    if (this.#items.length > 0) await this.#take(this.#items);
  }

  /** Takes the snapshots in turn, for a caller that has frozen the writers. A second freeze would block. */
  async takeWhileFrozen(): Promise<void> {
    for (const { name } of copiesOf(this.#items)) await this.#take(this.#itemsIn(name));
  }

  /** Uploads each item that has a snapshot. */
  async upload(): Promise<void> {
    for (const snapshot of this.#taken) {
      const root = this.#volumes.pool.pathOf(snapshot);
      for (const item of this.#itemsIn(snapshot.name)) {
        await this.#uploader.attempt([item], async () => {
          const path = await filesIn(root, item);
          await this.#uploader.uploadSnapshot(item, path);
        });
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const snapshot of this.#taken) await this.#volumes.pool.delete(snapshot);
  }

  async #take(items: readonly Item[]): Promise<void> {
    this.wereAttempted = true;
    await this.#uploader.attempt(items, async () => {
      const snapshots = await this.#volumes.capture(copiesOf(items), SNAPSHOT_GROUP);
      this.#taken.push(...snapshots);
    });
  }

  #itemsIn(volume: string): Item[] {
    return this.#items.filter((item) => copyOf(item).name === volume);
  }
}
