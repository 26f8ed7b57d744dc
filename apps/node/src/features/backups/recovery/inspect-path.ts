// The files at a path of the new machine are either the data itself, on a disk that has survived, or others
// such as a fresh checkout. Times alone cannot tell which, because a checkout is newer than any backup.

import type { Stats } from "node:fs";
import { lstat, opendir } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { BackupFile } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import { below, requireWhole } from "../../data/index.js";
import { isEmpty, isMissing } from "../machine/host-paths.js";

/** Counts the regular files of a backup by what a path has in their place. */
export interface Comparison {
  same: number;
  /** They were written after the backup began. */
  newer: number;
  /** They differ, although they were written before it. The original folder has no such files. */
  older: number;
  missing: number;
  /** A file or directory was changed after the backup began. */
  hasLaterWork: boolean;
}

/** What is at a path. A survivor has a `comparison` if its backup has files. */
export type Found =
  | { readonly kind: "nothing" | "other" }
  | { readonly kind: "survivor"; readonly comparison?: Comparison };

/** What is known about the data that a path should have. */
export interface Expected {
  /** When the backup began, in milliseconds since the epoch. */
  readonly time: number;
  /** Visits the files of the backup, by their relative paths. Absent if it has none. */
  readonly walk?: ((visit: (file: BackupFile) => Promise<void>) => Promise<void>) | undefined;
  /** The real paths inside it that belong to other data. */
  readonly apart: readonly string[];
  /** It is a project's local path, so a single file has survived if its folder has. */
  readonly isLocal: boolean;
  /** The old cluster had one machine, so no other can have the real files. */
  readonly wasAlone: boolean;
}

/** Decides whether a real path has data that has survived, and is at least as new as its backup. */
export async function inspectPath(path: string, expected: Expected): Promise<Found> {
  if ((await isMissing(path)) || (await isEmpty(path))) return { kind: "nothing" };
  const isWhole = await requireWhole(path).then(
    () => true,
    () => false,
  );
  if (!isWhole) return { kind: "other" };

  const isOriginal = await existedAtBackup(path, expected);
  const comparison = expected.walk && (await compare(path, expected.walk, expected.time));
  if (comparison === undefined) {
    if (isOriginal) return { kind: "survivor" };
    if (!(await hasOwnFiles(path, expected.apart))) return { kind: "nothing" };
    return { kind: expected.wasAlone ? "survivor" : "other" };
  }

  const isContinued = isOriginal && comparison.newer > 0 && comparison.older === 0;
  return isContinued || isUpToDate(comparison)
    ? { kind: "survivor", comparison }
    : { kind: "other" };
}

/** Tells whether files are those of the backup, apart from later work. A copy that has kept their times counts. */
function isUpToDate({ same, newer, older, missing, hasLaterWork }: Comparison): boolean {
  if (!hasLaterWork) return older === 0 && missing === 0;
  // Work deletes some files, and imports others with their old times. A stale or unfinished copy lacks more.
  return same > 0 && older <= newer && missing <= same + newer;
}

async function existedAtBackup(path: string, { time, isLocal }: Expected): Promise<boolean> {
  let stats = await lstat(path);
  // An editor replaces the file that it saves.
  if (isLocal && !stats.isDirectory()) stats = await lstat(dirname(path));
  // Some file systems record no birth time.
  return stats.birthtimeMs > 0 && stats.birthtimeMs < time;
}

/** Compares by modification times. Resolves to undefined if the backup has no regular file. */
async function compare(
  path: string,
  walk: NonNullable<Expected["walk"]>,
  backupTime: number,
): Promise<Comparison | undefined> {
  const comparison = { same: 0, newer: 0, older: 0, missing: 0, hasLaterWork: false };
  let hasFiles = false;
  await walk(async (saved) => {
    // Not every copy keeps the times of links and devices.
    if (saved.type !== "file" && saved.type !== "directory") return;
    // restic lists a name that is not UTF-8 with this character, so it cannot be looked up.
    if (saved.path.includes("\uFFFD")) return;

    const present = await lstat(below(path, saved.path)).catch(() => undefined);
    const age = present === undefined ? "missing" : ageOf(present, saved, backupTime);
    if (age === "newer") comparison.hasLaterWork = true;
    if (saved.type === "directory") return;
    hasFiles = true;
    comparison[age] += 1;
  });
  return hasFiles ? comparison : undefined;
}

/** Compares whole seconds, as archives keep them. */
function ageOf(present: Stats, saved: BackupFile, backupTime: number): "same" | "newer" | "older" {
  const seconds = Math.floor(present.mtimeMs / 1_000) - Math.floor(saved.modifiedAt / 1_000);
  if (seconds === 0) return "same";
  return seconds > 0 && present.mtimeMs >= backupTime ? "newer" : "older";
}

/** Tells whether a path has more than other data, and the directories that lead to that. */
async function hasOwnFiles(path: string, apart: readonly string[]): Promise<boolean> {
  if (apart.includes(path)) return false;
  if (!apart.some((inner) => isWithin(inner, path))) return true;
  for await (const { name } of await opendir(path)) {
    if (await hasOwnFiles(join(path, name), apart)) return true;
  }
  return false;
}
