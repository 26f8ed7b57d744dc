/**
 * Loaded into a member before its program (`node --import`): makes its disk fail when the harness says
 * so, over the socket in FLOTILLA_DISK_FAULTS. Without that variable it does nothing.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import type { DiskFault } from "./disk-faults.js";

const SECTOR_BYTES = 512;

/** A write that is not synced yet, and what was there before. */
interface Unsynced {
  readonly fd: number;
  readonly position: number;
  readonly before: Uint8Array;
}

type SyncCallback = (error: NodeJS.ErrnoException | null) => void;

const real = {
  fdatasync: fs.fdatasync,
  fdatasyncSync: fs.fdatasyncSync,
  writeSync: fs.writeSync,
  write: fs.write,
  close: fs.close,
};

let slowMs = 0;
let failNextSync = false;
let full = false;
/** Null unless a power loss is planned, because only then must unsynced writes be tracked. */
let unsynced: Unsynced[] | null = null;

function systemError(code: "EIO" | "ENOSPC", syscall: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: injected, ${syscall}`), { code, syscall });
}

/** Notes what a write will replace, and refuses it on a full disk. */
function beforeWrite(fd: number, length: number, position: unknown): void {
  if (full) throw systemError("ENOSPC", "write");
  if (unsynced === null || typeof position !== "number") return;
  const before = new Uint8Array(length);
  try {
    fs.readSync(fd, before, 0, length, position);
  } catch {
    return; // Opened for writing alone: what was there cannot come back.
  }
  unsynced.push({ fd, position, before });
}

function synced(fd: number, upTo: number): void {
  if (unsynced !== null) unsynced = unsynced.filter((one, i) => one.fd !== fd || i >= upTo);
}

/**
 * Only syncs of the log fail. A member rightly survives other failures: it abandons the snapshot,
 * or recreates the preallocated segment.
 */
function failsNow(fd: number): boolean {
  return failNextSync && fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith(".wal");
}

function fdatasync(fd: number, callback: SyncCallback): void {
  if (failsNow(fd)) {
    failNextSync = false;
    setImmediate(callback, systemError("EIO", "fdatasync"));
    return;
  }
  const sync = (): void => {
    const upTo = unsynced?.length ?? 0;
    real.fdatasync(fd, (error) => {
      if (error === null) synced(fd, upTo);
      callback(error);
    });
  };
  if (slowMs > 0) setTimeout(sync, slowMs);
  else sync();
}

/** Like {@link fdatasync}, but synchronous, so a slow disk blocks the whole thread. */
function fdatasyncSync(fd: number): void {
  if (failsNow(fd)) {
    failNextSync = false;
    throw systemError("EIO", "fdatasync");
  }
  if (slowMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, slowMs);
  real.fdatasyncSync(fd);
  synced(fd, Number.POSITIVE_INFINITY);
}

/** Simulates a power loss: any sectors of each unsynced write may be lost. */
function losePower(seed: number): never {
  let state = seed >>> 0;
  const random = (): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
  for (const { fd, position, before } of (unsynced ?? []).reverse()) {
    const whole = random() < 0.7;
    for (let at = 0; at < before.length; at += SECTOR_BYTES) {
      if (!whole && random() < 0.5) continue;
      real.writeSync(fd, before, at, Math.min(SECTOR_BYTES, before.length - at), position + at);
    }
  }
  process.kill(process.pid, "SIGKILL");
  // SIGKILL to oneself is delivered before the call returns.
  throw new Error("killed");
}

function applyFault(fault: DiskFault): void {
  slowMs = fault.slowMs ?? 0;
  failNextSync = fault.failSync ?? false;
  full = fault.full ?? false;
  if (fault.losePower !== undefined) losePower(fault.losePower);
  unsynced = fault.watchWrites === true ? [] : null;
}

function install(): void {
  Object.assign(fs, {
    fdatasync,
    fdatasyncSync,
    writeSync: (fd: number, data: NodeJS.ArrayBufferView, ...rest: unknown[]): number => {
      const [, length, position] = rest;
      beforeWrite(fd, Number(length ?? data.byteLength), position);
      return Reflect.apply(real.writeSync, fs, [fd, data, ...rest]) as number;
    },
    write: (fd: number, data: NodeJS.ArrayBufferView, ...rest: unknown[]): void => {
      const callback = rest.at(-1) as (error: unknown) => void;
      try {
        const [, length, position] = rest;
        beforeWrite(fd, Number(length ?? data.byteLength), position);
      } catch (error) {
        setImmediate(callback, error);
        return;
      }
      Reflect.apply(real.write, fs, [fd, data, ...rest]);
    },
    close: (fd: number, callback?: SyncCallback): void => {
      synced(fd, Number.POSITIVE_INFINITY);
      real.close(fd, callback);
    },
  });
  syncBuiltinESMExports();
}

function listen(path: string): void {
  let rest = "";
  const socket = connect(path);
  socket.setEncoding("utf8").on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) applyFault(JSON.parse(line) as DiskFault);
  });
  // Ignore errors: the harness may have exited.
  socket.on("error", () => {});
  socket.unref();
}

const path = process.env["FLOTILLA_DISK_FAULTS"];
if (path !== undefined) {
  install();
  listen(path);
}
