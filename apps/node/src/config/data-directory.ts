import { createHash, randomBytes } from "node:crypto";
import {
  closeSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../errors.js";

/** A machine's data directory, locked by this process, and the IDs that identify the machine. */
export interface DataDirectory extends Disposable {
  readonly path: string;
  /** 32 hex digits, generated once. */
  readonly machineId: string;
  /**
   * Generated with the directory. Distinguishes a restart from a second machine with a copied
   * machine ID.
   */
  readonly directoryId: string;
  /**
   * Identifies this directory on this boot of this host. A copy has another one, so a machine record
   * with the same value was written by a process that has released the lock.
   */
  readonly locationId: string;
  /** Whether no daemon has taken part in a cluster from this directory before. */
  readonly isNew: boolean;
  /** Paths inside the directory. */
  readonly store: string;
  readonly units: string;
  readonly runtime: string;
  /** The directory for the pipes of exec commands. Emptied at each start. */
  readonly commands: string;
  readonly socket: string;
  /**
   * Binds the directory to the cluster permanently. Until then, a cluster that refuses this machine
   * leaves no trace in it.
   */
  keepCluster(): void;
}

/**
 * Opens or makes a data directory. Throws NodeError: `data-directory-in-use` when another process
 * has it, `wrong-cluster` when it belongs to another cluster, `failed` when it cannot be written.
 */
export function openDataDirectory(path: string, clusterId: string): DataDirectory {
  try {
    return open(path, clusterId);
  } catch (error) {
    if (NodeError.is(error)) throw error;
    const isFull = (error as NodeJS.ErrnoException).code === "ENOSPC";
    throw new NodeError("failed", `cannot write the data directory ${path}: ${messageOf(error)}`, {
      hint: isFull
        ? "free some space on its disk"
        : "give a --data-dir that this user can write to",
      cause: error,
    });
  }
}

function open(path: string, clusterId: string): DataDirectory {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  const unlock = lock(join(path, "lock"));
  try {
    const clusterFile = join(path, "cluster-id");
    const known = read(clusterFile);
    if (known !== undefined && known !== clusterId) {
      throw new NodeError(
        "wrong-cluster",
        `${clusterFile}: this data directory belongs to cluster "${known}", not "${clusterId}"`,
        {
          hint:
            `start with --cluster-id ${known} or another --data-dir; if the directory was ` +
            "never part of a cluster, move it aside (it may hold volumes)",
        },
      );
    }
    const commands = join(path, "commands");
    rmSync(commands, { recursive: true, force: true });
    mkdirSync(commands, { mode: 0o700 });
    const hex = (): string => randomBytes(16).toString("hex");
    return {
      path,
      machineId: readOrCreate(join(path, "machine-id"), hex),
      directoryId: readOrCreate(join(path, "directory-id"), hex),
      locationId: locationOf(path),
      isNew: known === undefined,
      store: join(path, "store"),
      units: join(path, "units"),
      runtime: join(path, "runtime"),
      commands,
      socket: join(path, "api.sock"),
      keepCluster: () => void readOrCreate(clusterFile, () => clusterId),
      [Symbol.dispose]: unlock,
    };
  } catch (error) {
    unlock();
    throw error;
  }
}

function locationOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  const boot = read("/proc/sys/kernel/random/boot_id") ?? "";
  return createHash("sha256").update(`${boot} ${dev} ${ino}`).digest("hex").slice(0, 32);
}

/** Returns a file's content, or undefined if it is missing or empty, as after a crash. */
function read(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8").trim() || undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return undefined;
  }
}

function readOrCreate(path: string, make: () => string): string {
  const known = read(path);
  if (known !== undefined) return known;
  const text = make();
  const file = openSync(path, "w", 0o600);
  try {
    writeSync(file, `${text}\n`);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  return text;
}

/**
 * Takes the lock, replacing a stale one. The lock names its holder by pid and start time, so a
 * reused pid is not mistaken for it.
 */
function lock(path: string): () => void {
  const me = `${process.pid} ${startTime(process.pid)}`;
  const own = `${path}.${process.pid}`;
  try {
    writeFileSync(own, me, { mode: 0o600 });
    return takeLock(path, own, me);
  } finally {
    rmSync(own, { force: true });
  }
}

/**
 * `own` is written completely before it is linked as the lock, so no process reads a partial lock.
 */
function takeLock(path: string, own: string, me: string): () => void {
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      linkSync(own, path);
      return () => rmSync(path, { force: true });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    const holder = readLock(path);
    // This process has the directory open already, and that use releases the lock.
    if (holder === me) return () => undefined;
    const [pid, started] = holder.split(" ");
    if (pid !== undefined && startTime(Number(pid)) === started) {
      throw new NodeError("data-directory-in-use", `${path}: locked by process ${pid}`, {
        hint: "stop that flotillad first, or give another --data-dir",
      });
    }
    takeAway(path, holder);
  }
  throw new NodeError("data-directory-in-use", `${path}: another process has just locked it`);
}

function readLock(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}

/** Removes a stale lock, unless another process has already replaced it. */
function takeAway(path: string, stale: string): void {
  const aside = `${path}.stale.${process.pid}`;
  try {
    renameSync(path, aside);
    if (readFileSync(aside, "utf8") !== stale) linkSync(aside, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  } finally {
    rmSync(aside, { force: true });
  }
}

/** Start time in clock ticks since boot (proc(5), field 22), or "" if the process has exited. */
function startTime(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie stays listed until it is reaped. It can still write only if other threads are left.
    const hasExited = fields[0] === "Z" && fields[17] === "1";
    return hasExited ? "" : (fields[19] ?? "");
  } catch {
    return "";
  }
}
