import {
  ConfChangeTransition,
  ConfChangeType,
  type Entry,
  EntryType,
  encodeConfChange,
  type HardState,
  RaftError,
  type Snapshot,
} from "../../index.js";
import { type Disk, errorCode, namesIn } from "../disk/disk.js";
import { MemoryDisk } from "../disk/memory-disk.js";
import { NodeDisk } from "../disk/node-disk.js";
import { completeMember } from "../group/members.js";
import { encodeChangeContext } from "../group/membership.js";
import { NO_LOG } from "../inspect/damages.js";
import type { RaftGroupOptions } from "../options.js";
import { finishReplacement } from "../recovery/replacement.js";
import { SnapshotStore } from "../snapshot/snapshot-store.js";
import type { Member, StateMachine } from "../types.js";
import { damageOf } from "../wal/damage.js";
import { segmentSequence } from "../wal/segment.js";
import { type DurableLog, type SnapshotPoint, VolatileLog, type WalContent } from "../wal/types.js";
import { Wal } from "../wal/wal.js";
import { lockFolder } from "./lock.js";
import { MemberLog } from "./member-log.js";
import { StoredEntries } from "./stored-entries.js";

/** A member's opened log and snapshots, ready for the core. */
export interface OpenedStorage {
  readonly log: DurableLog;
  readonly snapshots: SnapshotStore;
  /** The log as the core reads it. */
  readonly memory: MemberLog;
  readonly hardState: HardState;
  /** The snapshot that the state machine was restored from, or null if it starts empty. */
  readonly snapshot: Snapshot | null;
  /** The snapshots recorded in the log, oldest first. */
  readonly marks: readonly SnapshotPoint[];
  /** Closes the log and unlocks the directory. */
  readonly close: () => Promise<void>;
}

type Loaded = Omit<OpenedStorage, "close">;

type Options = Pick<
  RaftGroupOptions<never, never>,
  "id" | "clusterId" | "members" | "join" | "storage" | "logMemoryBytes"
>;

type Restore = StateMachine<never, never>["restore"];

/**
 * Opens or creates a member's directory. An empty one is bootstrapped with the initial members,
 * unless `join` is set. `restore` receives the newest snapshot's state. If that turns out to be
 * damaged, it is called again with the previous one.
 */
export async function openStorage(
  options: Options,
  onDiskFull: (full: boolean) => void,
  restore: Restore,
): Promise<OpenedStorage> {
  const { clusterId, storage } = options;
  if (storage === "memory") {
    const snapshots = await SnapshotStore.open(new MemoryDisk(), "snapshots", clusterId);
    const log = new VolatileLog();
    const close = async (): Promise<void> => await snapshots.close();
    return { ...(await startEmpty(options, log, snapshots)), close };
  }
  const disk: Disk = storage.disk ?? new NodeDisk();
  const { directory } = storage;
  await disk.makeDirectory(directory);
  const unlock = await lockFolder(disk, directory);
  try {
    await finishReplacement(disk, directory);
    const snapshots = await SnapshotStore.open(disk, `${directory}/snapshots`, clusterId);
    await checkLog(disk, directory, snapshots);
    const newest = (await snapshots.list())[0]?.index ?? 0;
    const open = (after: number): Promise<OpenedStorage> =>
      openLog({ options, disk, directory, snapshots, unlock, onDiskFull, restore }, after);
    try {
      return await open(newest);
    } catch (error) {
      // The newest snapshot may be damaged or not recorded in the log. Read the whole log, so that
      // the previous snapshot can be used.
      if (newest === 0 || !RaftError.is(error) || error.code !== "corrupt") throw error;
      return await open(0);
    }
  } catch (error) {
    await unlock();
    throw error;
  }
}

/** Arguments of `openLog`. */
interface Folder {
  readonly options: Options;
  readonly disk: Disk;
  readonly directory: string;
  readonly snapshots: SnapshotStore;
  readonly unlock: () => Promise<void>;
  readonly onDiskFull: (full: boolean) => void;
  readonly restore: Restore;
}

/** Opens the log and restores a snapshot; entries up to `after` are left unread. */
async function openLog(folder: Folder, after: number): Promise<OpenedStorage> {
  const { options, disk, directory, snapshots, unlock, onDiskFull } = folder;
  const { clusterId, id, storage } = options;
  const segmentBytes = storage === "memory" ? undefined : storage.segmentBytes;
  const { wal, content } = await Wal.open({
    disk,
    directory: `${directory}/log`,
    clusterId,
    id,
    after,
    leaveEntries: true,
    onDiskFull,
    ...(segmentBytes ? { segmentBytes } : {}),
  });
  const close = async (): Promise<void> => {
    await Promise.all([wal.close(), snapshots.close()]);
    await unlock();
  };
  try {
    const loaded = isEmpty(content)
      ? await startEmpty(options, wal, snapshots)
      : await load(content, wal, folder);
    return { ...loaded, close };
  } catch (error) {
    await wal.close();
    throw error;
  }
}

async function checkLog(disk: Disk, directory: string, snapshots: SnapshotStore): Promise<void> {
  const log = await namesIn(disk, `${directory}/log`);
  if (log?.some((name) => segmentSequence(name) !== null)) return;
  if ((await snapshots.list()).length === 0) return;
  throw new RaftError("corrupt", `${directory}/log: ${NO_LOG}`);
}

/** True for a new log, including one left by a crash before its first entries were written. */
function isEmpty({ fresh, last, hardState, snapshots }: WalContent): boolean {
  const nothing = last === 0 && snapshots.length === 0;
  return fresh || (nothing && hardState.term === 0);
}

async function startEmpty(
  options: Options,
  log: DurableLog,
  snapshots: SnapshotStore,
): Promise<Loaded> {
  const memory = new MemberLog(new StoredEntries(log, options.logMemoryBytes));
  if (options.join) {
    const hardState = { term: 0, vote: 0, commit: 0 };
    return { log, snapshots, memory, hardState, snapshot: null, marks: [] };
  }
  if (options.members.length === 0) {
    throw new RaftError("invalid-config", "members is empty; list the initial members or set join");
  }
  const addresses = new Map(options.members.map(({ id, address }) => [id, address]));
  const repeated = options.members.find(({ id, address }) => addresses.get(id) !== address);
  if (repeated !== undefined) {
    const message = `members lists ${repeated.id} with two addresses; give each member its own id`;
    throw new RaftError("invalid-config", message);
  }
  const entries = options.members
    .map(completeMember)
    .sort((a, b) => a.id - b.id)
    .map(firstEntry);
  const hardState = { term: 1, vote: 0, commit: entries.length };
  await log.append({ entries, hardState, sync: true });
  memory.append(entries);
  memory.setHardState(hardState);
  return { log, snapshots, memory, hardState, snapshot: null, marks: [] };
}

/** Builds the pre-committed entry that adds an initial member. It is identical on all members. */
function firstEntry(member: Member, at: number): Entry {
  const type = member.learner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
  const data = encodeConfChange({
    transition: ConfChangeTransition.Auto,
    changes: [{ type, nodeId: member.id }],
    context: encodeChangeContext({ members: [member] }),
  });
  return { index: at + 1, term: 1, type: EntryType.ConfChangeV2, data };
}

async function load(
  content: WalContent,
  log: DurableLog,
  { options, directory, snapshots, restore }: Folder,
): Promise<Loaded> {
  const snapshot = await restoreNewest(content, snapshots, directory, restore);
  const start = snapshot?.metadata.index ?? 0;
  const entries = new StoredEntries(log, options.logMemoryBytes);
  const memory = new MemberLog(entries);
  if (snapshot) memory.applySnapshot(snapshot);
  const last = Math.max(start, content.last);
  if (content.last > start) entries.found(content.last, content.terms);
  const { term, vote, commit } = content.hardState;
  const hardState = { term, vote, commit: Math.max(commit, start) };
  if (hardState.commit > last) {
    const message = `${directory}/log: the commit index is ${commit}, but the log ends at ${last}`;
    throw new RaftError("corrupt", message);
  }
  memory.setHardState(hardState);
  const marks = content.snapshots
    .filter((at) => at.index <= start)
    .sort((a, b) => a.index - b.index);
  return { log, snapshots, memory, hardState, snapshot, marks };
}

/**
 * Restores the newest intact snapshot from which the log continues. It falls back from a damaged
 * one only if the log has all entries since the older one, so nothing acknowledged is lost.
 */
async function restoreNewest(
  content: WalContent,
  snapshots: SnapshotStore,
  directory: string,
  restore: Restore,
): Promise<Snapshot | null> {
  const marked = [...content.snapshots].sort((a, b) => b.index - a.index);
  let damage: unknown = null;
  for (const at of marked) {
    if (at.index < content.base) break;
    try {
      return await snapshots.restore(at, (state, open) => restore(state, at, open));
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      damage ??= error;
    }
  }
  if (content.base === 0) return null;
  throw new RaftError(
    "corrupt",
    `${directory}: the log begins after index ${content.base} and no snapshot reaches it: ` +
      (damage instanceof Error ? damage.message : "no snapshot found"),
    { cause: damage },
  );
}

/** True if the file is damaged, missing or unreadable. False if the state machine rejected it. */
function isUnreadable(error: unknown): boolean {
  return damageOf(error) !== null || ["ENOENT", "EIO"].includes(errorCode(error) ?? "");
}
