/**
 * The way back gives Docker a volume's present data, and marks Flotilla's copy as outdated. That copy is still
 * saved, because it has the writes since the last backup. Its snapshots are partial, so they push out no complete one.
 */
import { shellWord } from "@flotilla/internal";
import { splitName } from "../data/index.js";
import type { Item } from "./items.js";
import type { Result } from "./schedule.js";

/** Why the backup of an outdated copy is partial. */
export const OUTDATED =
  "it has gone back to Docker, whose present data is in no backup of Flotilla";

/** Returns the ways to end the failure of an outdated item. */
export function outdatedHint({ name }: Pick<Item, "name">): string {
  const volume = shellWord(splitName(name)[0]);
  return `back it up in Docker, and run flotilla volume rm ${volume} or flotilla backup configure --exclude ${volume}; or move it again with flotilla migrate from-docker`;
}

/** Returns an item's present failure. Being outdated counts from the way back to the next move, whenever backups run. */
export function presentError(
  { isOutdated }: Pick<Item, "isOutdated">,
  result: Result | undefined,
): string | undefined {
  if (isOutdated) return OUTDATED;
  return result?.error === OUTDATED ? undefined : result?.error;
}
