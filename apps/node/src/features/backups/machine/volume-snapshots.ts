import { copyInSteps } from "../../data/index.js";
import type { Snapshot, Volumes } from "../../volumes/index.js";
import type { Item } from "../items.js";
import type { ItemSource } from "./item-copies.js";
import { copiesOf, copyOf, filesIn } from "./item-files.js";
import type { Uploader } from "./uploader.js";

/** The group of the btrfs snapshots that backups read. */
export const SNAPSHOT_GROUP = "backup";

/**
 * Returns sources that are uploaded from temporary btrfs snapshots of one instant. If their capture `freezes`
 * writers anyway, they join that freeze. Otherwise the pool freezes them itself, and only for several volumes.
 */
export function snapshotSources(
  volumes: Volumes,
  uploader: Uploader,
  items: readonly Item[],
  freezes: boolean,
): ItemSource[] {
  const taken = new Map<string, Snapshot>();

  async function take(item: Item): Promise<void> {
    if (taken.has(copyOf(item).name)) return;
    const wanted = freezes ? [item] : items.filter(({ key }) => !uploader.outcomes.has(key));
    const snapshots = await volumes.capture(copiesOf(wanted), SNAPSHOT_GROUP);
    for (const snapshot of snapshots) taken.set(snapshot.name, snapshot);
  }

  async function upload(item: Item): Promise<void> {
    const root = volumes.pool.pathOf(taken.get(copyOf(item).name)!);
    await uploader.uploadSnapshot(item, await filesIn(root, item));
  }

  async function deleteAll(): Promise<void> {
    for (const snapshot of taken.values()) await volumes.pool.delete(snapshot);
    taken.clear();
  }

  return items.map((item) => ({
    data: item,
    pause: freezes ? "freeze" : "none",
    isSnapshot: true,
    open: () =>
      copyInSteps({
        copyLast: () => take(item),
        finish: () => upload(item),
        [Symbol.asyncDispose]: deleteAll,
      }),
  }));
}
