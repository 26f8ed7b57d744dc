import { readdir } from "node:fs/promises";
import { unitStatus } from "../../../agent/host/unit-status.js";
import { NodeError } from "../../../errors.js";
import { choosePauseNow } from "../../data/index.js";
import type { Item } from "../items.js";
import { copyOf, livePathOf } from "./item-files.js";
import type { Method, SaverParts } from "./save-task.js";
import { Skeletons } from "./skeletons.js";
import { runningWriters } from "./writers.js";

/**
 * Returns the method that an item gets now. That is the one which the manager has planned, unless the state
 * of this machine calls for another. Throws if the item cannot be saved.
 */
export async function chooseMethod(
  machine: SaverParts,
  item: Item,
  signal: AbortSignal,
): Promise<Method> {
  const path = await livePathOf(machine, item);
  if (item.method === "snapshot") {
    await requireSnapshots(machine, item);
    return "snapshot";
  }
  // Without its container there is no dump, but then the files are at rest.
  if (item.dump) return isActive(machine, item.dump.unit) ? "dump" : "stop";
  if (await isUnusedAnonymousVolume(machine, item, path, signal)) return "live";
  if (item.method !== "freeze") return item.method as Method;

  // With no writer running, `stop` interrupts nothing, and needs no local copy. But after a backup from a
  // skeleton, restic would take all live files for new ones.
  if (runningWriters(machine, [item]).length === 0) {
    const skeleton = await new Skeletons(machine.directory.path).read(item.key);
    return skeleton ? "freeze" : "stop";
  }
  return (await choosePauseNow(machine.data.machine, item, signal)).pause;
}

/** Throws unless a btrfs snapshot would have all of an item's files. */
async function requireSnapshots({ volumes }: SaverParts, item: Item): Promise<void> {
  if (item.type !== "volume" || !(await volumes.pool.holds(copyOf(item)))) {
    throw new NodeError("failed", "it is not on btrfs, so it has no snapshots", {
      hint: "flotilla doctor shows why",
    });
  }
  const [nested] = await volumes.pool.unshippable(copyOf(item));
  if (nested !== undefined) {
    throw new NodeError("failed", `a snapshot would lack the nested subvolume ${nested}`, {
      hint: "choose the backup method stop",
    });
  }
}

/** Tells whether an item is an anonymous volume that is empty, or that its container no longer mounts. */
async function isUnusedAnonymousVolume(
  machine: SaverParts,
  item: Item,
  path: string,
  signal: AbortSignal,
): Promise<boolean> {
  if (item.owner === undefined) return false;
  const { unit } = item.owner;
  const isMounted = machine.volumes.local.usersOf(copyOf(item)).length > 0;
  if (!isMounted && isActive(machine, unit)) return true;

  const files = await readdir(path);
  if (files.length > 0) return false;
  // Redis writes its first file only when it is asked to save.
  const redis = await machine.data.flusher.describeRedis(unit, signal);
  return !redis?.keepsKeys;
}

function isActive({ supervisor }: SaverParts, unit: string): boolean {
  return unitStatus(supervisor, unit)?.active === "active";
}
