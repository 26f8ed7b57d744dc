import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { type NodeId, RaftError } from "../../index.js";
import { SEED_FOLDER_OPTIONS } from "../../known-options.js";
import type { Disk } from "../disk/disk.js";
import { namesIn } from "../disk/disk.js";
import { NodeDisk } from "../disk/node-disk.js";
import { completeMember, encodeMembers } from "../group/members.js";
import { SnapshotStore } from "../snapshot/snapshot-store.js";
import { lockFolder } from "../storage/lock.js";
import type { MemberOptions } from "../types.js";
import { Wal } from "../wal/wal.js";
import { discardStaged, finishReplacement, replaceFiles, stagedFolder } from "./replacement.js";

/** Options of {@link seedFolder}. */
export interface SeedFolderOptions {
  /** The member's directory, as in `RaftGroupOptions.storage`. It must not contain a log. */
  readonly directory: string;
  readonly clusterId: string;
  readonly id: NodeId;
  /** The initial members, identical on each. */
  readonly members: readonly MemberOptions[];
  /** The state from which the state machine is restored, identical on each member. */
  readonly state: AsyncIterable<Uint8Array>;
  /** The real disk by default. */
  readonly disk?: Disk;
  /** As in `DirectoryStorage`. */
  readonly segmentBytes?: number;
}

/**
 * Creates an initial member's directory from existing state, such as a backup. Call it for each
 * member with the same state, then open them as usual. A crash leaves either no log or a complete
 * one.
 *
 * @throws RaftError `storage-failed` while the member runs, `invalid-config` if a log exists, or
 * `disk-full`; any error from `state`
 *
 * @example
 * ```ts
 * await seedFolder({ directory: "/var/lib/counter", clusterId: "counters", id: 1, members, state });
 * const group = await RaftGroup.open({ ...options, storage: { directory: "/var/lib/counter" } });
 * ```
 */
export async function seedFolder(options: SeedFolderOptions): Promise<void> {
  warnOfUnknownOptions("seedFolder", options, SEED_FOLDER_OPTIONS);
  const { directory } = options;
  const disk = options.disk ?? new NodeDisk();
  await disk.makeDirectory(directory);
  const unlock = await lockFolder(disk, directory);
  try {
    await finishReplacement(disk, directory);
    for (const folder of ["log", "snapshots"]) {
      const names = (await namesIn(disk, `${directory}/${folder}`)) ?? [];
      if (names.length === 0) continue;
      throw new RaftError(
        "invalid-config",
        `${directory}/${folder}: already contains a member's data`,
      );
    }
    await stage(disk, options);
    await replaceFiles(disk, directory);
  } finally {
    await unlock();
  }
}

/** Stages a snapshot of the initial state and members, and a log that starts after it. */
async function stage(
  disk: Disk,
  { directory, clusterId, id, members: given, state, segmentBytes }: SeedFolderOptions,
): Promise<void> {
  const staged = stagedFolder(directory);
  const members = given.map(completeMember);
  const [index, term] = [members.length, 1];
  const of = (learner: boolean): NodeId[] =>
    members.filter((member) => member.learner === learner).map((member) => member.id);
  const confState = {
    voters: of(false),
    learners: of(true),
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  const data = encodeMembers(members);
  try {
    const snapshots = await SnapshotStore.open(disk, `${staged}/snapshots`, clusterId);
    await snapshots.write({ metadata: { index, term, confState }, data }, state);
    const { wal } = await Wal.open({
      disk,
      directory: `${staged}/log`,
      clusterId,
      id,
      ...(segmentBytes === undefined ? {} : { segmentBytes }),
    });
    try {
      await wal.append({ snapshot: { index, term }, restart: true, sync: true });
      await wal.append({ hardState: { term, vote: 0, commit: index }, sync: true });
    } finally {
      await wal.close();
    }
  } catch (error) {
    await discardStaged(disk, directory).catch(() => {});
    throw error;
  }
}
