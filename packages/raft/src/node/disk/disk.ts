import { RaftError } from "../../index.js";

/**
 * The file system interface of the log and snapshots. {@link NodeDisk} is the real one. Tests
 * substitute one that simulates power loss, torn writes, a full disk or a failed fsync.
 */
export interface Disk {
  /** Durably creates a directory and any missing parents. */
  makeDirectory(path: string): Promise<void>;
  /** Lists the names in a directory, in no particular order. */
  list(path: string): Promise<string[]>;
  /**
   * Opens a file for reading and writing. `create` fails if it exists; `read` opens it read-only.
   */
  open(path: string, mode: "existing" | "create" | "read"): Promise<DiskFile>;
  /** Reads synchronously from `position` into `into`, and returns the number of bytes read. */
  readNow(path: string, into: Uint8Array, position: number): number;
  /** Renames a file, replacing any existing one. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file; an absent one is no error. */
  remove(path: string): Promise<void>;
  /** Removes an empty directory. Optional if directories need no removal. */
  removeDirectory?(path: string): Promise<void>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Locks a directory until the returned function is called or the process exits. Rejects with code
   * `EADDRINUSE` if it is already locked. Absent if locking is not supported.
   */
  lock?(path: string): Promise<() => Promise<void>>;
}

/** An open file. Errors carry Node's `code` (`ENOSPC`, `EIO`…). */
export interface DiskFile {
  /**
   * Writes synchronously to the page cache. Returns the number of bytes written, which may be
   * short.
   */
  writeNow(bytes: Uint8Array, position: number): number;
  /** Writes asynchronously. Resolves with the number of bytes written, which may be short. */
  write(bytes: Uint8Array, position: number): Promise<number>;
  /** Reads synchronously from `position` into `into`, and returns the number of bytes read. */
  readNow(into: Uint8Array, position: number): number;
  /**
   * Reads from `position` into `into`. Resolves with the number of bytes read, which may be short.
   */
  read(into: Uint8Array, position: number): Promise<number>;
  size(): Promise<number>;
  truncate(length: number): Promise<void>;
  /** Calls fdatasync. After a rejection, the state of unsynced data is unknown. */
  sync(): Promise<void>;
  /** The synchronous form of `sync`, if supported. */
  syncNow?(): void;
  close(): Promise<void>;
}

/** Writes all of `bytes` asynchronously, continuing after short writes. */
export async function writeAll(file: DiskFile, bytes: Uint8Array, position: number): Promise<void> {
  let done = 0;
  while (done < bytes.length) {
    const rest = done === 0 ? bytes : bytes.subarray(done);
    done += progress(await file.write(rest, position + done));
  }
}

/** Writes all of `bytes` synchronously, continuing after short writes. */
export function writeAllNow(file: DiskFile, bytes: Uint8Array, position: number): void {
  let done = 0;
  while (done < bytes.length) {
    const rest = done === 0 ? bytes : bytes.subarray(done);
    done += progress(file.writeNow(rest, position + done));
  }
}

/** Reads until `into` is full or the file ends; resolves with how much was read. */
export async function readAll(file: DiskFile, into: Uint8Array, position: number): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const got = await file.read(into.subarray(done), position + done);
    if (got === 0) break;
    done += got;
  }
  return done;
}

/** Lists a directory. Returns null if it does not exist. */
export async function namesIn(disk: Disk, path: string): Promise<string[] | null> {
  try {
    return await disk.list(path);
  } catch (cause) {
    const code = errorCode(cause);
    if (code === "ENOENT" || code === "ENOTDIR") return null;
    throw new RaftError("storage-failed", `${path}: ${code ?? String(cause)}`, { cause });
  }
}

/** True for "no space left" and "quota exceeded". */
export function isDiskFull(error: unknown): boolean {
  const code = errorCode(error);
  return code === "ENOSPC" || code === "EDQUOT";
}

/** Node's `code` of a system error, or undefined. */
export function errorCode(error: unknown): string | undefined {
  return error instanceof Error && "code" in error && typeof error.code === "string"
    ? error.code
    : undefined;
}

/** Turns a zero-length write into ENOSPC. Retrying it would loop forever. */
function progress(written: number): number {
  if (written > 0) return written;
  throw Object.assign(new Error("ENOSPC: a write made no progress"), { code: "ENOSPC" });
}
