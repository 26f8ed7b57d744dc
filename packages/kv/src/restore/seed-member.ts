import { stat } from "node:fs/promises";
import { join } from "node:path";
import { RaftError } from "@flotilla/raft";
import type { Disk, Member } from "@flotilla/raft/node";
import { inspectFolder, seedFolder } from "@flotilla/raft/node";
import { clusterText, type Identity } from "../member/identity.js";
import { invalid } from "../member/options.js";
import { clusterIdOf } from "../server/member-record.js";
import { parseMembers } from "../server/peer-port/peer-routes.js";
import { openChecked } from "./checked-file.js";
import { readEtcdLog } from "./etcd-log.js";
import { restoredState } from "./restored-state.js";
import type { RestoreOptions } from "./types.js";

/** A member to initialize from a snapshot. */
export interface Seed {
  readonly directory: string;
  readonly identity: Identity;
  readonly members: readonly Member[];
  /** The real disk by default. */
  readonly disk?: Disk;
}

/**
 * Creates a member's directory from a snapshot. The cluster ID depends on the snapshot, so members
 * restored from different snapshots, or left from the old cluster, cannot form one cluster. After a
 * crash, calling it again completes the work.
 */
export async function seedMember(seed: Seed, restore: RestoreOptions): Promise<Identity> {
  const { directory, members } = seed;
  const bump = restore.bumpRevision ?? 0;
  if (!Number.isSafeInteger(bump) || bump < 0) {
    throw invalid(`restore: bumpRevision must be an integer of 0 or more, not ${bump}`);
  }
  const { source, digest } = await openChecked(restore.from, restore.skipHashCheck ?? false);
  await using _ = source;
  const { memberId } = seed.identity;
  const of = digest === null ? 0 : digest.readUIntBE(0, 6);
  const clusterId = clusterIdOf([...members.map(({ id }) => id), of, bump]);
  const folder = { directory, clusterId: clusterText(clusterId), id: memberId, members };
  const disk = seed.disk === undefined ? {} : { disk: seed.disk };
  try {
    await seedFolder({ ...folder, ...disk, state: restoredState(source, bump) });
  } catch (error) {
    if (!(await isSeeded(error, folder))) throw error;
  }
  return { ...seed.identity, clusterId };
}

/** Whether an earlier call created the directory but was interrupted before saving the identity. */
async function isSeeded(
  error: unknown,
  folder: { readonly directory: string; readonly clusterId: string; readonly id: number },
): Promise<boolean> {
  if (!RaftError.is(error) || error.code !== "invalid-config") return false;
  const report = await inspectFolder(folder.directory);
  return report.clusterId === folder.clusterId && report.id === folder.id;
}

/**
 * Returns the `restore` option for a directory created by `etcdctl snapshot restore`, or null if it
 * is not one. {@link startMember} detects such a directory itself, unless the log was placed in
 * `logDirectory` with `--wal-dir`.
 *
 * @throws KvError `invalid-options` if the log is missing, or if etcd has already run there,
 * because writes that are only in its log would be lost
 *
 * @example
 * ```ts
 * const restore = await etcdDatabase("/var/lib/etcd");
 * if (restore !== null) await startMember({ storage: { directory: "/var/lib/store" }, restore });
 * ```
 */
export async function etcdDatabase(
  directory: string,
  logDirectory?: string,
): Promise<RestoreOptions | null> {
  const from = join(directory, "member", "snap", "db");
  const isThere = await stat(from).then(
    (file) => file.isFile(),
    () => false,
  );
  if (!isThere) return null;
  const log =
    (await readEtcdLog(join(directory, "member", "wal"))) ??
    (logDirectory === undefined ? null : await readEtcdLog(logDirectory));
  if (log === null) {
    throw invalid(
      `${directory} was restored with a separate log directory; specify it with --wal-dir`,
    );
  }
  if (log.changes > 0) {
    throw invalid(
      `${directory} belongs to an etcd that has already run; save a snapshot of it (etcdctl snapshot save) and restore that into a new directory`,
    );
  }
  const members = parseMembers(`[${log.added.join()}]`);
  if (!members.some(({ id }) => id === log.memberId)) {
    throw invalid(
      `etcd's log in ${directory} does not identify its member; restore the snapshot again`,
    );
  }
  return { from, skipHashCheck: true, cluster: { memberId: log.memberId, members } };
}
