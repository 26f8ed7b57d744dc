import { randomBytes } from "node:crypto";
import { withoutCheckout } from "@flotilla/internal/compose";
import type { Report } from "../../../api/job-stream.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/registry.js";
import { splitName } from "../../data/index.js";
import { errorText } from "../context.js";
import { openRestic } from "../credentials.js";
import { CLUSTER, deletedVolumes, type Item, listItems } from "../items.js";
import type { ItemOutcome } from "../machine/save-task.js";
import { SETTINGS } from "../records.js";
import type { Restic } from "../restic/restic.js";
import {
  type BackupTags,
  isAmong,
  listSnapshots,
  newestByItem,
  type Snapshot,
  withoutIncomplete,
} from "../restic/snapshots.js";
import { LONG_MS } from "../restic/transfer.js";
import { expired } from "../retention.js";
import { requireActive, type Settings } from "../settings.js";
import { type Director, incompleteSnapshots } from "./director.js";
import type { Operation } from "./operations.js";
import { recordItems } from "./record-items.js";
import { saveCluster } from "./save-cluster.js";
import { saveItems } from "./save-items.js";

/** The key of the result of deleting old backups. */
export const PRUNE = "prune";
/** Snapshots that one command deletes. Further ones wait for the next backup. */
const FORGET_MAX = 1_000;

/** Backs up the cluster's state and these items, and then applies the retention policy. */
export async function backUp(
  director: Director,
  items: readonly Item[],
  report: Report,
): Promise<void> {
  const { view, keys, operations, config } = director;
  const settings = requireActive(view);
  const intent = {
    type: "backup",
    credentials: settings.credentials,
    machines: [...new Set(items.map(({ machine }) => machine))],
    results: [CLUSTER, ...items.map(({ key }) => key)],
    writes: [putOp(keys.of("backupSettings", SETTINGS), encodeRecord("backupSettings", settings))],
  };
  const failures = await operations.run(intent, report, async (operation) => {
    const { signal, startedAt } = operation;
    // Otherwise a path that stays missing would make every backup look partial.
    const expected = items.filter(({ key }) => !view.records.backupResult.get(key)?.value.missing);
    const tags: BackupTags = {
      cluster: config["cluster-id"],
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
    const earlier = await listSnapshots(restic, signal);
    const all = await saveAll(director, restic, { tags, items, earlier }, operation);
    const present = await listSnapshots(restic, signal);
    const missing = items.filter(({ key }) => all.some((one) => one.key === key && one.isDeleted));
    for (const item of missing) {
      if (isOfOtherCheckout(item, items)) await operation.record(item.key, { missing: true });
      else await recordMissing(director, item, present, operation);
    }
    const outcomes = all.filter((one) => !missing.some(({ key }) => key === one.key));
    const errors = await recordAll(outcomes, present, operation);
    if (errors.size < outcomes.length) await prune(director, restic, settings, present, operation);
    return errors;
  });
  if (failures.size > 0) throw failureOf(failures, items);
}

async function saveAll(
  director: Director,
  restic: Restic,
  backup: { tags: BackupTags; items: readonly Item[]; earlier: readonly Snapshot[] },
  operation: Operation,
): Promise<ItemOutcome[]> {
  const { tags, items } = backup;
  const newest = newestByItem(backup.earlier, { ...tags, time: Number.POSITIVE_INFINITY });
  const parents = new Map(
    [...newest].flatMap(([key, { id, format }]) => (format ? [[key, id] as const] : [])),
  );
  const earlier = backup.earlier.filter(({ lineage }) => lineage === tags.lineage);
  const outcomes = await saveItems(director, { tags, items, parents }, operation);

  const removed = removedMeanwhile(director, items, outcomes);
  for (const { name } of removed) {
    await operation.report({
      type: "status",
      text: `skipped ${name}, which was removed meanwhile`,
    });
  }
  const data = outcomes.filter(({ key }) => !removed.some((item) => item.key === key));
  const lastTags = { ...tags, items: String(Number(tags.items) - removed.length) };

  // The data has waited for jobs and deployments, so only a later state knows their results.
  const state = await saveCluster(director, restic, { tags: lastTags, earlier }, operation).then(
    (saved) => [{ key: CLUSTER, ...saved }],
    (error: unknown) => [{ key: CLUSTER, error: errorText(error) }],
  );
  operation.signal.throwIfAborted();
  return [...state, ...data];
}

/** Lists the items that could not be saved because a command has removed them since the backup began. */
function removedMeanwhile(
  director: Director,
  items: readonly Item[],
  outcomes: readonly ItemOutcome[],
): Item[] {
  const { view } = director;
  const failed = outcomes.filter((one) => ("error" in one ? !one.isDeleted : one.incomplete));
  if (failed.length === 0 || view.unreadable.size > 0) return [];

  const listed = new Set(listItems(director).map(({ key }) => key));
  // The data of a machine that is gone is lost, and not removed.
  const gone = items.filter(({ key, machine }) => !listed.has(key) && view.machines.has(machine));
  return gone.filter(({ key }) => failed.some((one) => one.key === key));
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
  { key, type, name, machineName }: Item,
  present: readonly Snapshot[],
  { commit, record, report }: Operation,
): Promise<void> {
  const hadBackup = view.records.backupResult.get(key)?.value.last !== undefined;
  const hasBackup = present.some(({ item }) => item === key);
  const isForgotten = hadBackup && !hasBackup;
  if (isForgotten) {
    const kinds = ["backupResult", ...(type === "path" ? (["backupItem"] as const) : [])] as const;
    await commit(kinds.map((kind) => deleteOp(keys.of(kind, key))));
  } else await record(key, { missing: true });
  const cause = `${name} is missing or empty on ${machineName}, and no unit mounts it`;
  const effect = hasBackup ? "its earlier backups are kept" : "it has no backup";
  const advice = type === "volume" ? `; flotilla volume rm ${splitName(name)[0]} forgets it` : "";
  await report({ type: "warning", text: `${cause}; ${effect}${advice}` });
}

/** Only a snapshot that this manager finds in the repository counts. Returns the errors by key. */
async function recordAll(
  outcomes: readonly ItemOutcome[],
  present: readonly Snapshot[],
  { record, startedAt }: Operation,
): Promise<Map<string, string>> {
  const errors = new Map<string, string>();
  const fail = (key: string, error: string, incomplete?: string): Promise<void> => {
    errors.set(key, error);
    return record(key, { error: errorText(error), ...(incomplete && { incomplete }) });
  };
  for (const outcome of outcomes) {
    const { key } = outcome;
    if ("error" in outcome) {
      await fail(key, outcome.error);
      continue;
    }
    const found = present.find((one) => one.item === key && isAmong(one, [outcome.snapshot]));
    if (found === undefined) {
      await fail(key, "its machine wrote to another repository at the same location");
    } else if (outcome.incomplete !== undefined) {
      await fail(key, `the copy is incomplete: ${outcome.incomplete}`, found.id);
    } else if (outcome.problem !== undefined) await fail(key, outcome.problem);
    else {
      const { id: snapshot, method = "" } = found;
      const { bytes, isRemote } = outcome;
      await record(key, {
        last: { at: startedAt, snapshot, method, bytes, ...(isRemote && { isRemote }) },
      });
    }
  }
  return errors;
}

/** A failure here leaves more backups than wanted, so it is only a warning. */
async function prune(
  director: Director,
  restic: Restic,
  { lineage, keep }: Settings,
  present: readonly Snapshot[],
  { signal, report, record, commit, startedAt }: Operation,
): Promise<void> {
  const { view, keys } = director;
  // A restore holds no lock, and may be reading any snapshot.
  if (view.records.backupOperation.has("restore")) return;
  const current = new Set([CLUSTER, ...listItems(director).map(({ key }) => key)]);
  const exists = (key: string): boolean => current.has(key) || view.unreadable.size > 0;
  const good = new Set(withoutIncomplete(present, incompleteSnapshots(view)));
  const isIncomplete = (one: Snapshot): boolean => !good.has(one);
  const isDeleted = deletedVolumes(director);
  const ids = expired(present, { lineage, keep, isDeleted, isIncomplete }).map(({ id }) => id);
  try {
    if (ids.length > 0) {
      await report({ type: "status", text: "deleting expired backups" });
      await restic.run(["forget", "--prune", ...ids.slice(0, FORGET_MAX)], {
        signal,
        limitMs: LONG_MS,
      });
    }
    await record(PRUNE, { last: { at: startedAt } });
  } catch (error) {
    signal.throwIfAborted();
    await report({ type: "warning", text: `cannot delete expired backups: ${errorText(error)}` });
    await record(PRUNE, { error: errorText(error) });
  }
  for (const key of [...view.records.backupResult.keys()]) {
    if (!key.includes(":") || exists(key) || present.some(({ item }) => item === key)) continue;
    await commit([deleteOp(keys.of("backupResult", key))]);
  }
}

function failureOf(failures: ReadonlyMap<string, string>, items: readonly Item[]): NodeError {
  const [first = ""] = failures.values();
  if (failures.size > items.length) return new NodeError("failed", `the backup failed: ${first}`);
  const nameOf = (key: string): string =>
    items.find((item) => item.key === key)?.name ?? "the cluster's state";
  const lines = [...failures].map(([key, error]) => `${nameOf(key)}: ${error}`);
  return new NodeError("failed", `the backup is partial: cannot back up ${lines[0]}`, {
    diagnostics: lines.slice(1),
    hint: "everything else was saved, and earlier copies are kept",
  });
}
