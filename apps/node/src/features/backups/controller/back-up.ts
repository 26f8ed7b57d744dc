import { randomBytes } from "node:crypto";
import { posix } from "node:path";
import { harmless } from "@flotilla/client/internal";
import { isWithin } from "@flotilla/internal";
import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { errorText } from "../context.js";
import { openRestic } from "../credentials.js";
import {
  DAMAGED,
  type DamageResponse,
  knownDamage,
  mayBeDamaged,
  respondToDamage,
} from "../damage.js";
import { CLUSTER, deletedVolumes, type Item, listItems } from "../items.js";
import { lostMountsHint, markLostMounts } from "../lost-mounts.js";
import { hostPathOf } from "../machine/item-files.js";
import type { ItemOutcome } from "../machine/save-task.js";
import { outdatedHint } from "../outdated.js";
import { SETTINGS } from "../records.js";
import type { Restic } from "../restic/restic.js";
import {
  type BackupTags,
  confirmationLineage,
  listSnapshots,
  newestByItem,
  readListing,
  type Snapshot,
} from "../restic/snapshots.js";
import { LONG_MS, saveNote } from "../restic/transfer.js";
import type { Judged } from "../restic/verdicts.js";
import { expired } from "../retention.js";
import { makerOf, mayBeCopy, refuseInTrial, requireSettings, type Settings } from "../settings.js";
import { unsavedWritesError } from "../upload-copies.js";
import type { Director } from "./director.js";
import { noteRestore } from "./note-restore.js";
import type { Failure, Operation } from "./operations.js";
import { recordItems } from "./record-items.js";
import { recordAll, skippedItem } from "./record-results.js";
import { saveCluster } from "./save-cluster.js";
import { saveItems } from "./save-items.js";
import { judgeWithResults, reportUnknown } from "./unknown-snapshots.js";

/** The key of the result of deleting old backups. */
export const PRUNE = "prune";
/** Snapshots that one command deletes. Further ones wait for the next backup. */
const FORGET_MAX = 1_000;

/**
 * Backs up the cluster's state and these items, and then applies the retention policy. The paths at and below
 * `moved`, or the volume of that name, are no longer expected on their earlier disks, and nothing expires.
 */
export async function backUp(
  director: Director,
  items: readonly Item[],
  report: Report,
  moved?: string,
): Promise<void> {
  const { view, keys, operations } = director;
  refuseInTrial(view);
  await noteRestore(director);
  const settings = requireSettings(view);
  const movedItems = moved === undefined ? [] : findMoved(items, moved);
  const unsaved = unsavedWritesError(director);
  const intent = {
    type: "backup",
    credentials: settings.credentials,
    machines: [...new Set(items.map(({ machine }) => machine))],
    results: [CLUSTER, ...items.map(({ key }) => key)],
    writes: [putOp(keys.of("backupSettings", SETTINGS), encodeRecord("backupSettings", settings))],
  };
  const failures = await operations.run(intent, report, async (operation) => {
    const { signal, startedAt } = operation;
    // This count is an estimate. The snapshot of the cluster's state, which comes last, has the final one.
    const expected = items.filter(({ key }) => !view.records.backupResult.get(key)?.value.missing);
    const tags: BackupTags = {
      ...makerOf(director),
      lineage: settings.lineage,
      backup: randomBytes(4).toString("hex"),
      began: new Date(startedAt).toISOString(),
      items: String(expected.length + 1),
    };
    await operation.report({
      type: "status",
      text: `backup ${tags.backup} to ${settings.repository}`,
    });
    await recordItems(director, startedAt);
    await using restic = await openRestic(director, settings.credentials, "owner", signal);
    if (movedItems.length > 0) await noteMoved(restic, tags, movedItems, operation);
    const earlier = await listSnapshots(restic, signal);
    const damage = await respondToDamage(view, restic, intent.results, signal);
    const all = await saveAll(
      director,
      restic,
      { settings, tags, items, earlier, damage, lacksWrites: unsaved !== undefined },
      operation,
    );

    const { snapshots, unlabelled } = await readListing(restic, signal);
    const present = markLostMounts(judgeWithResults(view, settings, snapshots));
    const backup = { lineage: settings.lineage, items, present };
    const { errors, attempts } = await recordAll(director, backup, all, operation);
    // After a disk has failed, the backup of its bare mount point must not push out the one to restore.
    const mayExpire = errors.size < attempts && movedItems.length === 0;
    if (mayExpire) await prune(director, restic, settings, present, operation);

    const unknown = present.filter((one) => isUnknown(one, settings)).map(({ id }) => id);
    await reportUnknown(view, settings, [...unknown, ...unlabelled], operation);
    return errors;
  });
  const damage = knownDamage(view);
  if (damage !== undefined && [...failures.values()].some(({ error }) => error === DAMAGED)) {
    throw new NodeError("failed", `the backup is partial: ${DAMAGED}`, { hint: damage.steps });
  }
  if (failures.size > 0) throw failureOf(failures, items);
  if (unsaved !== undefined) throw unsaved;
}

/** Returns the host paths that a name stands for. Throws `not-found`. */
function findMoved(items: readonly Item[], name: string): Item[] {
  const outer = posix.normalize(name).replace(/(?<=.)\/$/, "");
  const found = items.filter((item) => {
    const path = hostPathOf(item);
    return path !== undefined && (item.name === outer || isWithin(path, outer));
  });
  if (found.length > 0) return found;
  throw new NodeError("not-found", `no path that is backed up is at or below ${name}`, {
    hint: "flotilla backup status lists the paths and volumes",
  });
}

function noteMoved(
  restic: Restic,
  tags: BackupTags,
  items: readonly Item[],
  operation: Operation,
): Promise<void> {
  const lineage = confirmationLineage(tags.lineage);
  const moved = items.map(({ key }) => key).join(" ");
  return saveNote(restic, "moved", { ...tags, lineage, item: "draft", moved }, operation);
}

/** Tells whether a snapshot of this cluster has an unknown state, and its user has not taken it over. */
function isUnknown({ item, lineage, verdict, isPinned }: Judged, settings: Settings): boolean {
  return lineage === settings.lineage && item !== "draft" && verdict === "unknown" && !isPinned;
}

async function saveAll(
  director: Director,
  restic: Restic,
  backup: {
    settings: Settings;
    tags: BackupTags;
    items: readonly Item[];
    earlier: readonly Snapshot[];
    damage: DamageResponse;
    lacksWrites: boolean;
  },
  operation: Operation,
): Promise<ItemOutcome[]> {
  const { settings, items } = backup;
  const { isPartial, rereads } = backup.damage;
  const tags = isPartial ? { ...backup.tags, partial: "damaged" } : backup.tags;
  const newest = newestByItem(backup.earlier, { ...tags, time: Number.POSITIVE_INFINITY });
  const parents = new Map(
    [...newest].flatMap(([key, { id, format }]) => (format ? [[key, id] as const] : [])),
  );
  const outcomes = await saveItems(director, { tags, items, parents, rereads }, operation);

  const removed = removedMeanwhile(director, items, outcomes);
  for (const { name } of removed) {
    await operation.report({
      type: "status",
      text: `skipped ${name}, which was removed meanwhile`,
    });
  }
  const data = outcomes.filter(({ key }) => !removed.some((item) => item.key === key));

  // The data has waited for jobs and deployments, so only a later state knows their results.
  const saveState = async (): ReturnType<typeof saveCluster> => {
    const all = await listSnapshots(restic, operation.signal);
    const judged = judgeWithResults(director.view, settings, all).filter(
      ({ lineage }) => lineage === tags.lineage,
    );
    const finished = { lineage: tags.lineage, items, present: markLostMounts(judged) };
    const needed = data.filter((outcome) => skippedItem(finished, outcome) === undefined);
    const lastTags = {
      ...(backup.lacksWrites && { partial: "uploads" }),
      ...tags,
      items: String(needed.length + 1),
    };
    const savesAllImages = rereads.includes(CLUSTER);
    return saveCluster(director, restic, { tags: lastTags, judged, savesAllImages }, operation);
  };
  const state = await saveState().then(
    (saved) => [{ key: CLUSTER, ...saved }],
    (error: unknown) => [{ key: CLUSTER, error: errorText(error) }],
  );
  operation.signal.throwIfAborted();
  const all = [...state, ...data];
  return isPartial ? all.map((one) => ("error" in one ? one : { problem: DAMAGED, ...one })) : all;
}

/** Lists the items that could not be saved because a command has removed them since the backup began. */
function removedMeanwhile(
  director: Director,
  items: readonly Item[],
  outcomes: readonly ItemOutcome[],
): Item[] {
  const { view } = director;
  const failed = outcomes.filter((one) => ("error" in one ? !one.isDeleted : one.incomplete));
  if (failed.length === 0 || !view.canReadAll()) return [];

  const listed = new Set(listItems(director).map(({ key }) => key));
  // The data of a machine that is gone is lost, and not removed.
  const gone = items.filter(({ key, machine }) => !listed.has(key) && view.machines.has(machine));
  return gone.filter(({ key }) => failed.some((one) => one.key === key));
}

/** A failure here leaves more backups than wanted, so it is only a warning. */
async function prune(
  director: Director,
  restic: Restic,
  { lineage, keep }: Settings,
  present: readonly Judged[],
  { signal, report, record, commit, startedAt }: Operation,
): Promise<void> {
  const { view, keys } = director;
  if (mayBeCopy(view)) return;
  // Until the repository passes a verification, any snapshot may have the last good copy of a file.
  if (mayBeDamaged(view)) return;
  // A restore holds no lock, and may be reading any snapshot.
  if (!view.isAbsent("backupOperation", "restore")) return;
  const current = new Set([CLUSTER, ...listItems(director).map(({ key }) => key)]);
  const exists = (key: string): boolean => current.has(key) || !view.canReadAll();
  // Backups without a disk must not push out the other parts of the last complete ones.
  const mayLackDisk = (key: string): boolean =>
    view.isUnreadable("backupResult", key) ||
    view.records.backupResult.get(key)?.value.lostMounts !== undefined;
  if ([...current].some(mayLackDisk)) return;
  const isDeleted = deletedVolumes(director);
  const ids = expired(present, { lineage, keep, isDeleted }).map(({ id }) => id);
  try {
    if (ids.length > 0) {
      await report({ type: "status", text: "deleting expired backups" });
      await restic.run(["forget", "--prune", ...ids.slice(0, FORGET_MAX)], {
        signal,
        limitMs: LONG_MS,
        isExclusive: true,
      });
    }
    await record(PRUNE, { last: { at: startedAt } });
  } catch (error) {
    signal.throwIfAborted();
    await report({
      type: "warning",
      text: harmless(`cannot delete expired backups: ${errorText(error)}`),
    });
    await record(PRUNE, { error: errorText(error) });
  }
  for (const key of [...view.records.backupResult.keys()]) {
    if (!key.includes(":") || exists(key) || present.some(({ item }) => item === key)) continue;
    await commit([deleteOp(keys.of("backupResult", key))]);
  }
}

function failureOf(failures: ReadonlyMap<string, Failure>, items: readonly Item[]): NodeError {
  const [first] = failures.values();
  if (failures.size > items.length) {
    return new NodeError("failed", `the backup failed: ${first?.error}`);
  }
  const nameOf = (key: string): string =>
    items.find((item) => item.key === key)?.name ?? "Flotilla's state";
  const lines = [...failures].map(([key, { error }]) => `${nameOf(key)}: ${error}`);
  const unmounted = [...failures].find(([, { lostMounts }]) => lostMounts);
  const outdated = items.find(({ isOutdated }) => isOutdated);
  const advice = [
    "everything else was saved, and earlier copies are kept",
    ...(unmounted ? [lostMountsHint(nameOf(unmounted[0]))] : []),
    ...(outdated ? [outdatedHint(outdated)] : []),
  ];
  return new NodeError("failed", `the backup is partial: cannot back up ${lines[0]}`, {
    diagnostics: lines.slice(1),
    hint: advice.join("; "),
  });
}
