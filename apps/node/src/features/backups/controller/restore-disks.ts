import { isWithin } from "@flotilla/internal";
import { splitName } from "../../data/index.js";
import { timeOfId } from "../../volumes/index.js";
import type { Item } from "../items.js";
import { type ExpectedDisks, expectedMounts } from "../lost-mounts.js";
import { hostPathOf } from "../machine/item-files.js";
import type { Snapshot } from "../restic/snapshots.js";
import type { Step } from "./plan-restore.js";

/**
 * Returns the disks that a step must find mounted. Data that goes to another machine or into a new volume has
 * none, and the snapshots of other lineages do not count. `all` is sorted by time.
 */
export function disksOf(
  step: Step<Snapshot>,
  items: readonly Item[],
  all: readonly Snapshot[],
  lineage: string,
): ExpectedDisks[] {
  const restored = all.filter(({ id }) => step.layers.some((layer) => layer.id === id));
  return items.flatMap((item) => {
    const path = hostPathOf(item);
    if (path === undefined || !writesTo(step, item)) return [];

    // A volume keeps its key on another machine, so only the backups of its present copy count.
    const createdAt = item.id ? timeOfId(item.id) : 0;
    const history = all.filter(({ time }) => time >= createdAt);
    const mounts = expectedMounts(history, { lineage, item: item.key });
    const { backup } = restored.find((one) => one.item === item.key) ?? step.snapshot;
    return mounts.length === 0 ? [] : [{ name: item.name, path, mounts, backup }];
  });
}

/** Tells whether a step replaces files of an item, which may be a part of the step's volume. */
function writesTo({ name, machine, only = [""] }: Step, item: Item): boolean {
  const [whole, part] = splitName(item.name);
  if (whole !== name || item.machine !== machine) return false;
  return only.some((subpath) => isWithin(subpath, part) || isWithin(part, subpath));
}
