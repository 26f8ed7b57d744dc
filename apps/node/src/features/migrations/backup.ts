/** The snapshots of the store that precede migrations. `flotillad --restore` takes them. */
import { existsSync } from "node:fs";
import { chmod, mkdir, readdir, rename, rm, statfs } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { messageOf } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";
import type { NodeStore } from "../../store/node-store.js";
import { saveStore } from "../../store/save-store.js";

/** The snapshots of unmigrated data that stay. */
const KEPT = 2;
/** The snapshot of partly migrated data. It has its own name, so that retries push out no other. */
const RESUMED = "resumed.db";
/** A snapshot that the operator has saved, because the daemon cannot. It serves once. */
const MANUAL = "manual.db";
const TIMED = /^before-[\dTZ]+\.db$/;
/** The space that a snapshot must leave for the store's log, in bytes. */
const RESERVE_BYTES = 64 * 2 ** 20;

/** The parts of the daemon that {@link backUpStore} uses. */
export interface BackupOptions {
  readonly store: Pick<NodeStore, "member" | "client">;
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** Returns the directory of a machine's snapshots. */
export function backupDirectory(dataDirectory: string): string {
  return resolve(dataDirectory, "migration-backups");
}

/** Saves and syncs a snapshot, deletes the oldest, and returns the file. Rejects with NodeError `failed`. */
export async function backUpStore(options: BackupOptions, isResumed: boolean): Promise<string> {
  const { directory } = options;
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const name = isResumed ? RESUMED : `before-${time}.db`;
  const [file, manual] = [join(directory, name), join(directory, MANUAL)];
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await syncPath(dirname(directory));
    if (existsSync(manual)) await adopt(manual, file);
    else await save(options, file);

    // The clock may have been set back, so the new file need not be the last.
    const others = (await readdir(directory)).filter((one) => TIMED.test(one) && one !== name);
    const outdated = isResumed
      ? []
      : [
          ...others
            .sort()
            .reverse()
            .slice(KEPT - 1),
          RESUMED,
        ];
    for (const one of outdated) await rm(join(directory, one), { force: true });
    return file;
  } catch (cause) {
    const command = options.store.member ? "flotilla kv save" : "etcdctl snapshot save";
    throw new NodeError("failed", `cannot back up the store to ${file}: ${messageOf(cause)}`, {
      hint: `fix that, or run ${command} FILE yourself, and then move or link FILE to ${manual} on that machine`,
      cause,
    });
  }
}

async function adopt(manual: string, file: string): Promise<void> {
  await chmod(manual, 0o600);
  await syncPath(manual);
  await rename(manual, file);
  await syncPath(dirname(file));
}

async function save({ store, directory, signal }: BackupOptions, file: string): Promise<void> {
  // A power loss leaves an incomplete snapshot under one of these names.
  const leftovers = (await readdir(directory)).filter((one) => /\.db\.(new|part)$/.test(one));
  for (const one of leftovers) await rm(join(directory, one));

  const neededBytes = (await sizeOf(store, signal)) + RESERVE_BYTES;
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize < neededBytes) {
    throw new Error(`its disk has less than ${Math.ceil(neededBytes / 2 ** 20)} MiB free`);
  }
  await saveStore(store, file, signal);
}

async function sizeOf(
  { member, client }: BackupOptions["store"],
  signal: AbortSignal,
): Promise<number> {
  if (member !== undefined) return member.status().dbSize;
  const statuses = client?.endpoints.map((one) => client.maintenance.status(one, { signal })) ?? [];
  // `saveStore` reports a store that does not answer.
  return await Promise.any(statuses).then(
    ({ dbSize }) => Number(dbSize),
    () => 0,
  );
}
