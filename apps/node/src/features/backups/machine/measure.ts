import { join } from "node:path";
import { limited } from "../../../limited.js";
import { diskUsage } from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import type { Item } from "../items.js";
import { livePathOf } from "./item-files.js";

/** A disk of films takes little of this, and a million small files more. */
const MEASURE_MS = 20_000;

/** Returns the sizes of this machine's items by their keys, without those that take too long. */
export async function measureItems(
  context: Pick<BackupContext, "volumes" | "data">,
  items: readonly Item[],
  cancel: AbortSignal,
): Promise<Record<string, number>> {
  const deadline = limited(cancel, MEASURE_MS);
  const sizes: Record<string, number> = {};
  for (const item of items) {
    // One large item must leave time for the others.
    const signal = limited(deadline, MEASURE_MS / 2);
    const bytes = await measure(context, item, signal).catch(() => Number.NaN);
    if (bytes >= 0) sizes[item.key] = bytes;
  }
  return sizes;
}

async function measure(
  context: Pick<BackupContext, "volumes" | "data">,
  item: Item,
  signal: AbortSignal,
): Promise<number> {
  signal.throwIfAborted();
  const path = await livePathOf(context, item);
  const excluded = (item.excluded ?? []).map((inner) => join(path, inner));
  return diskUsage(path, signal, excluded, { crossesMounts: true });
}
