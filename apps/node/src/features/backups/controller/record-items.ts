import { isDeepStrictEqual } from "node:util";
import { encodeRecord, type Records } from "../../../state/records.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import { whyNotData } from "../../data/index.js";
import { timeOfId } from "../../volumes/index.js";
import type { BackupContext } from "../context.js";
import { EXCLUDED_BY_SETTINGS } from "../exclusions.js";
import { type Item, type Known, listItems } from "../items.js";

type ItemRecord = Records["backupItem"];

/** Records that one transaction changes. */
const BATCH = 50;

/** Returns a number that changes whenever {@link recordItems} may have work. */
export function itemsVersion(view: ClusterView): number {
  return view.versionOf(
    "unit",
    "schedule",
    "sticky",
    "volume",
    "volumeCopy",
    "volumeMove",
    "owner",
    "project",
    "declaration",
    "member",
    "dataPlaces",
    "backupItem",
    "localPaths",
  );
}

/**
 * Stores since when each item exists, and forgets the items that are gone. It also stores the facts that
 * are needed once an item's units are removed. A record that changes meanwhile is left to the
 * next call.
 */
export async function recordItems(
  context: Known & Pick<BackupContext, "store" | "keys">,
  now: number,
): Promise<void> {
  const { view, store, keys } = context;
  const items = new Map(listItems(context).map((item) => [item.key, item]));
  const changes = [...new Set([...items.keys(), ...view.records.backupItem.keys()])].flatMap(
    (name) => {
      const [item, stored] = [items.get(name), view.records.backupItem.get(name)];
      const next = item && recordOf(context, item, stored?.value, now);
      // The item's unit may be among the records that cannot be read.
      const mayExist = next === undefined && !view.canReadAll();
      if (mayExist || isDeepStrictEqual(next, stored?.value)) return [];
      const key = keys.of("backupItem", name);
      const write = next ? putOp(key, encodeRecord("backupItem", next)) : deleteOp(key);
      return { guard: unchanged(key, stored?.modRevision ?? 0), write };
    },
  );
  for (let start = 0; start < changes.length; start += BATCH) {
    const batch = changes.slice(start, start + BATCH);
    const { revision } = await store.txn({
      compare: batch.map(({ guard }) => guard),
      success: batch.map(({ write }) => write),
    });
    await view.reaches(revision);
  }
}

function recordOf(
  { view }: Known,
  { type, name, id, machine, method, reason, project, users, isOverride }: Item,
  stored: ItemRecord | undefined,
  now: number,
): ItemRecord {
  const known = stored ?? { since: id === undefined ? now : Math.min(now, timeOfId(id)) };
  // A path that only a one-off container mounts, such as one for an export, is not the project's data.
  const isService = (unit: string): boolean =>
    parseUnit(unit, view.units.get(unit)?.value.content ?? "").compose !== undefined;
  const units = type === "path" ? users.filter(isService) : users;
  if (units.length === 0) return known;
  const { excluded: _excluded, path: _path, ...rest } = known;
  const isKept = type === "path" && !isOverride && machine !== "" && whyNotData(name) === undefined;
  return {
    ...rest,
    ...(method === "none" && reason !== EXCLUDED_BY_SETTINGS && { excluded: true }),
    ...(isKept && project && { path: { name, machine, project, units: units.toSorted() } }),
  };
}
