import { randomBytes } from "node:crypto";
import { NodeError } from "../../../errors.js";
import { announce, type News } from "../../../state/announcements.js";
import { isTrial, TRIAL } from "../../../state/membership/trial.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp, unchanged } from "../../../state/writes/registry.js";
import type { BackupContext } from "../context.js";
import { SETTINGS } from "../records.js";
import { hasNewRestore, mayBeCopy, requireSettings, settingsOf } from "../settings.js";

type Context = Pick<BackupContext, "view" | "keys" | "store">;

const RESTORED: News = {
  code: "cluster-restored",
  severity: "warning",
  where: "cluster",
  what: "it was restored from a backup",
};

/**
 * Gives a cluster that was just restored a lineage of its own. Call it before the settings are written, which
 * erases the sign of the restore. A trial makes no backups, so it gets one only when it ends.
 */
export async function noteRestore(context: Context): Promise<void> {
  const { view } = context;
  if (!hasNewRestore(view) || isTrial(view)) return;
  await recordRestores(context, { isResumed: false });
  // Another manager may have been first.
  if (hasNewRestore(view)) throw changed();
}

/** Ends a trial, and records that the original of a restored cluster no longer runs. */
export async function resume(context: Context): Promise<void> {
  const { view } = context;
  if (!isTrial(view)) requireSettings(view);
  if (!mayBeCopy(view) && !isTrial(view)) return;
  await noteRestore(context);
  if (!(await recordRestores(context, { isResumed: true }))) throw changed();
}

/** Resolves to false if the settings have changed meanwhile. */
async function recordRestores(
  { view, keys, store }: Context,
  { isResumed }: { readonly isResumed: boolean },
): Promise<boolean> {
  const now = Date.now();
  const isNew = hasNewRestore(view) || isTrial(view);
  const earlier = view.records.backupRestores.get(SETTINGS)?.value.times ?? [];
  const restores = { times: isNew ? [...earlier, now] : earlier, isResumed };
  const success = [
    putOp(keys.of("backupRestores", SETTINGS), encodeRecord("backupRestores", restores)),
    deleteOp(keys.of("trial", TRIAL)),
  ];
  if (isNew) success.push(...announce({ view, keys }, RESTORED));

  const key = keys.of("backupSettings", SETTINGS);
  const settings = settingsOf(view);
  if (isNew && settings !== undefined) {
    const renewed = { ...settings, lineage: randomBytes(8).toString("hex"), since: now };
    success.push(putOp(key, encodeRecord("backupSettings", renewed)));
  }
  const compare = [unchanged(key, view.records.backupSettings.get(SETTINGS)?.modRevision ?? 0)];
  const { succeeded, revision } = await store.txn({ compare, success });
  await view.reaches(revision);
  return succeeded;
}

function changed(): NodeError {
  return new NodeError("volume-conflict", "the backup settings have just changed", {
    hint: "try again",
  });
}
