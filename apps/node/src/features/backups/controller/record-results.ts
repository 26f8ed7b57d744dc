import { harmless } from "@flotilla/client/internal";
import { withoutCheckout } from "@flotilla/internal/compose";
import { deleteOp } from "../../../state/writes/registry.js";
import { splitName } from "../../data/index.js";
import { errorText } from "../context.js";
import type { Item } from "../items.js";
import { expectedMounts, lostMountsText } from "../lost-mounts.js";
import type { ItemOutcome } from "../machine/save-task.js";
import { isAmong, type Snapshot } from "../restic/snapshots.js";
import type { Result } from "../schedule.js";
import { isUploadCopy } from "../upload-copies.js";
import type { Director } from "./director.js";
import type { Failure, Operation } from "./operations.js";

/** The items of a backup, and the repository after it. */
interface Finished {
  readonly lineage: string;
  readonly items: readonly Item[];
  readonly present: readonly Snapshot[];
}

/** Records the results. Returns the failures by key, and the number of outcomes that are no skipped path. */
export async function recordAll(
  director: Director,
  backup: Finished,
  outcomes: readonly ItemOutcome[],
  operation: Operation,
): Promise<{ errors: Map<string, Failure>; attempts: number }> {
  const { items, present } = backup;
  const errors = new Map<string, Failure>();
  let attempts = 0;
  for (const outcome of outcomes) {
    const { key } = outcome;
    const result = resultOfOutcome(backup, outcome, operation.startedAt);
    const skipped = skippedItem(backup, outcome);
    if (skipped && isOfOtherCheckout(skipped, items)) {
      await operation.record(key, { missing: true });
    } else if (skipped) {
      await recordMissing(director, skipped, present, operation);
    } else if ("error" in result) {
      attempts++;
      errors.set(key, result);
      await operation.record(key, { ...result, error: errorText(result.error) });
    } else {
      attempts++;
      await operation.record(key, result);
    }
  }
  return { errors, attempts };
}

/** Returns the item of an outcome if its path is gone, and the backup is complete without it. */
export function skippedItem(backup: Finished, outcome: ItemOutcome): Item | undefined {
  const item = backup.items.find(({ key }) => key === outcome.key);
  if (item === undefined || !outcome.isDeleted) return undefined;
  const isSkipped =
    isOfOtherCheckout(item, backup.items) || lostMountsOf(backup, outcome).length === 0;
  return isSkipped ? item : undefined;
}

/** Returns the mount points that a failed path had in earlier backups, and that its machine now lacks. */
function lostMountsOf({ lineage, present }: Finished, outcome: ItemOutcome): string[] {
  if (!("error" in outcome) || outcome.mountPoints === undefined) return [];
  const { key, mountPoints } = outcome;
  const expected = expectedMounts(present, { lineage, item: key });
  return expected.filter((mount) => !mountPoints.includes(mount));
}

/** Only a snapshot that this manager finds in the repository is a success. */
function resultOfOutcome(
  backup: Finished,
  outcome: ItemOutcome,
  startedAt: number,
): Failure | { last: NonNullable<Result["last"]> } {
  const { key } = outcome;
  if ("error" in outcome) {
    const lost = lostMountsOf(backup, outcome);
    return lost.length > 0 ? lackOf(lost) : { error: outcome.error };
  }

  const found = backup.present.find((one) => one.item === key && isAmong(one, [outcome.snapshot]));
  if (found === undefined) {
    return { error: "its machine wrote to another repository at the same location" };
  }
  if (outcome.incomplete !== undefined) {
    return { error: `the copy is incomplete: ${outcome.incomplete}`, incomplete: found.id };
  }
  if (found.lostMounts !== undefined) return lackOf(found.lostMounts);
  if (outcome.problem !== undefined) return { error: outcome.problem };

  const { id: snapshot, method = "" } = found;
  const { bytes, isRemote } = outcome;
  return { last: { at: startedAt, snapshot, method, bytes, ...(isRemote && { isRemote }) } };
}

function lackOf(mounts: readonly string[]): Failure {
  return { error: lostMountsText(mounts), lostMounts: [...mounts] };
}

/** Tells whether another checkout's path has taken an item's place. Its deletion then needs no warning. */
function isOfOtherCheckout({ name, isRetiredLink }: Item, items: readonly Item[]): boolean {
  if (!isRetiredLink) return false;
  return items.some(
    (other) => !other.isRetiredLink && withoutCheckout(other.name) === withoutCheckout(name),
  );
}

/**
 * A path that no unit mounts may have been deleted, so the absence of its files is no failure. Its disk may
 * also return, so it is forgotten only once the user has deleted its backups too.
 */
async function recordMissing(
  { view, keys }: Director,
  { key, type, name, machineName, users }: Item,
  present: readonly Snapshot[],
  { commit, record, report }: Operation,
): Promise<void> {
  const hadBackup = view.records.backupResult.get(key)?.value.last !== undefined;
  const hasBackup = present.some(({ item }) => item === key);
  const isUpload = isUploadCopy({ type, name });
  const isForgotten = (isUpload ? users.length === 0 : hadBackup) && !hasBackup;
  if (isForgotten) {
    const kinds = ["backupResult", ...(type === "path" ? (["backupItem"] as const) : [])] as const;
    await commit(kinds.map((kind) => deleteOp(keys.of(kind, key))));
  } else await record(key, { missing: true });
  if (isUpload) return;

  const use = users.length === 0 ? "no container mounts it" : "no running container uses it";
  const cause = `${name} is missing or empty on ${machineName}, and ${use}`;
  const effect = hasBackup ? "its earlier backups are kept" : "it has no backup";
  const advice = type === "volume" ? `; flotilla volume rm ${splitName(name)[0]} forgets it` : "";
  await report({ type: "warning", text: harmless(`${cause}; ${effect}${advice}`) });
}
