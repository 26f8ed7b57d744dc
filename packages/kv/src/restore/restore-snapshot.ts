import { mkdir, readdir, rm, symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { decideStart } from "../member/decide-start.js";
import { invalid, resolveOptions } from "../member/options.js";
import type { MemberOptions } from "../member/types.js";
import type { RestoreOptions } from "./types.js";

/** For which member of which new cluster a snapshot is restored. */
export interface RestoreSnapshotOptions
  extends RestoreOptions,
    Pick<MemberOptions, "name" | "initialCluster" | "clusterToken" | "advertisePeerUrls"> {
  /** The member's directory; refused where there is something in it already. */
  readonly directory: string;
  /** Where its log lies, to which a link in `directory` leads; refused as that is. */
  readonly logDirectory?: string;
}

/**
 * Makes the directory of a member out of a snapshot, to be started with the same name,
 * `initialCluster` and token: what `etcdctl snapshot restore` is for etcd. Done on each first member of
 * the new cluster, with the same file. A crash leaves something that is finished by
 * {@link startMember} with the option `restore`, or can be removed.
 *
 * @throws KvError `corrupt` naming file and place, `invalid-options`, `unavailable`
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
  const { directory, logDirectory, from, skipHashCheck, bumpRevision, ...member } = options;
  const folders = logDirectory === undefined ? [directory] : [directory, logDirectory];
  const wereThere = await Promise.all(folders.map(isThereEmpty));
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

/** False for a folder that is not there; throws KvError `invalid-options` for one that is in use. */
async function isThereEmpty(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw invalid(`cannot restore in ${folder}: ${error.message}`);
  });
  if (names === null || names.length === 0) return names !== null;
  throw invalid(`${folder} already exists and is not empty; choose a new or empty directory`);
}

async function linkLog(directory: string, logDirectory: string): Promise<void> {
  for (const folder of [directory, logDirectory]) {
    await mkdir(folder, { recursive: true, mode: 0o700 });
  }
  await symlink(resolve(logDirectory), join(directory, "log"));
}

/** Takes away what was written; a folder that was there before stays, as it may be a mount. */
async function clear(folder: string, wasThere: boolean): Promise<void> {
  const written = wasThere ? (await readdir(folder)).map((name) => join(folder, name)) : [folder];
  for (const path of written) await rm(path, { recursive: true, force: true });
}
