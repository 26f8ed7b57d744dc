import { isDeepStrictEqual } from "node:util";
import type { BackupRetention, Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { Job } from "../context.js";
import { workDirectory } from "../credentials.js";
import { deletedVolumes } from "../items.js";
import { markLostMounts } from "../lost-mounts.js";
import { type Access, Restic } from "../restic/restic.js";
import { backupsOf, listSnapshots } from "../restic/snapshots.js";
import { expired } from "../retention.js";
import type { Settings } from "../settings.js";
import type { Director } from "./director.js";
import { judgeWithResults } from "./unknown-snapshots.js";

/** The backups that one message names. */
const NAMED_MAX = 10;

/** Returns the consequence of a new retention, if it expires a backup that the present one keeps. */
export async function shorterRetention(
  director: Director,
  access: Access,
  { before, keep }: { readonly before: Settings; readonly keep: BackupRetention },
  { signal }: Job,
): Promise<Consequence[]> {
  if (isDeepStrictEqual(before.keep, keep)) return [];
  await using restic = await Restic.open(access, workDirectory(director.directory.path));
  const snapshots = await listSnapshots(restic, signal);
  const present = markLostMounts(judgeWithResults(director.view, before, snapshots));

  const facts = { lineage: before.lineage, isDeleted: deletedVolumes(director) };
  const expiredAnyway = new Set(expired(present, { ...facts, keep: before.keep }));
  const lost = expired(present, { ...facts, keep }).filter((one) => !expiredAnyway.has(one));
  const backups = backupsOf(lost);
  if (backups.length === 0) return [];

  const named = backups.slice(0, NAMED_MAX).map(({ id, time }) => `${id} (${minuteOf(time)})`);
  if (backups.length > NAMED_MAX) named.push(`and ${backups.length - NAMED_MAX} later ones`);
  const count = backups.length === 1 ? "1 backup" : `${backups.length} backups`;
  const message = `the new retention deletes ${count} at the next run: ${named.join(", ")}`;
  return [consequence("shorter-retention", "backups", message)];
}

function minuteOf(time: number): string {
  return `${new Date(time).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}
