import { readdir, rm, symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { RESTORE_SNAPSHOT_OPTIONS } from "../known-options.js";
import { decideStart } from "../member/decide-start.js";
import { invalid, resolveOptions } from "../member/options.js";
import type { MemberOptions } from "../member/types.js";
import type { RestoreOptions } from "./types.js";

/** Options of {@link restoreSnapshot}. */
export interface RestoreSnapshotOptions
  extends RestoreOptions,
    Pick<MemberOptions, "name" | "initialCluster" | "clusterToken" | "advertisePeerUrls"> {
  /** The member's data directory. It must be empty or absent. */
  readonly directory: string;
  /** A separate log directory, linked from `directory`. It must be empty or absent. */
  readonly logDirectory?: string;
}

/**
 * Creates a member's data directory from a snapshot, like `etcdctl snapshot restore`. Run it on
 * every initial member with the same file, then start each with the same name, `initialCluster` and
 * token. After a crash, remove the directory or finish with the `restore` option of
 * {@link startMember}.
 *
 * @throws KvError `corrupt` (with file and offset), `invalid-options` or `unavailable`
 *
 * @example
 * ```ts
 * await restoreSnapshot({
 *   from: "backup.db",
 *   directory: "/var/lib/store",
 *   name: "a",
 *   initialCluster: { a: ["http://10.0.0.1:2380"] },
 * });
 * ```
 */
export async function restoreSnapshot(options: RestoreSnapshotOptions): Promise<void> {
  warnOfUnknownOptions("restoreSnapshot", options, RESTORE_SNAPSHOT_OPTIONS);
  const { directory, logDirectory, from, skipHashCheck, bumpRevision, ...member } = options;
  const folders = logDirectory === undefined ? [directory] : [directory, logDirectory];
  const wereThere = await Promise.all(folders.map(existsEmpty));
  const restore = {
    from,
    ...(skipHashCheck === undefined ? {} : { skipHashCheck }),
    ...(bumpRevision === undefined ? {} : { bumpRevision }),
  };
  try {
    if (logDirectory !== undefined) await linkLog(directory, logDirectory);
    await decideStart(resolveOptions({ ...member, storage: { directory }, restore }));
  } catch (error) {
    await Promise.all(folders.map((folder, n) => clear(folder, wereThere[n] === true)));
    throw error;
  }
}

/** Whether the directory exists. Throws KvError `invalid-options` if it is not empty. */
async function existsEmpty(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw invalid(`cannot restore in ${folder}: ${error.message}`);
  });
  if (names === null || names.length === 0) return names !== null;
  throw invalid(`${folder} already exists and is not empty; choose a new or empty directory`);
}

async function linkLog(directory: string, logDirectory: string): Promise<void> {
  for (const folder of [directory, logDirectory]) {
    await makeDirectories(folder, 0o700);
  }
  await symlink(resolve(logDirectory), join(directory, "log"));
}

/** Removes what was written. A directory that already existed is kept, as it may be a mount. */
async function clear(folder: string, wasThere: boolean): Promise<void> {
  const written = wasThere ? (await readdir(folder)).map((name) => join(folder, name)) : [folder];
  for (const path of written) await rm(path, { recursive: true, force: true });
}
