/** The backups of the store that precede migrations. `flotillad --restore` takes them. */
import { mkdir, readdir, rm, statfs } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { messageOf } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { NodeStore } from "../../store/node-store.js";
import { savePausedExport, savePausedSnapshot } from "./paused-update.js";

/** The backups of unmigrated data that stay. A restore causes another, which should not push out its file. */
const KEPT = 10;
/** The backup of partly migrated data. It has its own name, so that retries push out no other. */
const RESUMED = "resumed";
const TIMED = /^before-[\dTZ]+\.(db|json)$/;
/** The space that a snapshot must leave for the store's log, in bytes. */
const RESERVE_BYTES = 64 * 2 ** 20;

/** The parts of the daemon that {@link backUpStore} uses. */
export interface BackupOptions {
  readonly store: Pick<NodeStore, "member" | "keyValue">;
  readonly keys: RegistryKeys;
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** Returns the directory of a machine's backups. */
export function backupDirectory(dataDirectory: string): string {
  return resolve(dataDirectory, "migration-backups");
}

/** Tells whether a file in that directory is a backup, or the incomplete one that a power loss has left. */
export function isBackup(name: string): boolean {
  return /^(before-[\dTZ]+|resumed)\.(db|json)(\.new)?$/.test(name);
}

/** Saves and syncs a backup, deletes the oldest, and returns the file. Rejects with NodeError `failed`. */
export async function backUpStore(options: BackupOptions, isResumed: boolean): Promise<string> {
  const { store, directory } = options;
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const extension = store.member ? ".db" : ".json";
  const name = (isResumed ? RESUMED : `before-${time}`) + extension;
  const file = join(directory, name);
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await syncPath(dirname(directory));
    await save(options, file);
    if (isResumed) return file;

    // The clock may have been set back, so the new file need not be the last.
    const others = (await readdir(directory)).filter((one) => TIMED.test(one) && one !== name);
    const newestFirst = others.sort().reverse();
    for (const one of [...newestFirst.slice(KEPT - 1), RESUMED + extension]) {
      await rm(join(directory, one), { force: true });
    }
    return file;
  } catch (cause) {
    throw new NodeError("failed", `cannot back up the store to ${file}: ${messageOf(cause)}`, {
      hint: "fix that on that machine",
      cause,
    });
  }
}

async function save(options: BackupOptions, file: string): Promise<void> {
  const { store, keys, directory, signal } = options;
  const leftovers = (await readdir(directory)).filter(
    (one) => isBackup(one) && one.endsWith(".new"),
  );
  for (const one of leftovers) await rm(join(directory, one), { force: true });
  if (store.member === undefined) return await savePausedExport(store.keyValue, keys, file, signal);

  const neededBytes = store.member.status().dbSize + RESERVE_BYTES;
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize < neededBytes) {
    throw new Error(`its disk has less than ${Math.ceil(neededBytes / 2 ** 20)} MiB free`);
  }
  await savePausedSnapshot(store.member, keys, file, signal);
}
