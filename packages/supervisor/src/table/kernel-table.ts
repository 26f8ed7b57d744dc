import { existsSync, readFileSync, realpathSync } from "node:fs";
import type { Clock } from "../clock.js";
import { isDevicePath } from "../device/device-of.js";

/** The polling interval for external changes. Node cannot wait for these tables to change. */
const POLL_MS = 1_000;

/** A kernel table of paths, polled while it has listeners. */
export interface KernelTable {
  /** Whether the path is there at this moment. */
  has(path: string): boolean;
  /** Adds a listener, which is called every second. Returns a function that removes it. */
  add(listener: (has: KernelTable["has"]) => void): () => void;
  /** Calls the listeners now, after a known change. */
  refresh(): void;
}

/** The tables of mounts (proc_pid_mountinfo(5)), swaps (proc_swaps(5)) and devices. */
export interface KernelTables {
  /** Excludes autofs mount points. */
  readonly mounts: KernelTable;
  /** Accessing these paths can block until a file system is mounted or unmounted. */
  readonly automounts: KernelTable;
  readonly swaps: KernelTable;
  readonly devices: KernelTable;
}

export function kernelTables(clock: Clock): KernelTables {
  return {
    mounts: new PolledTable(clock, () => readMounts((type) => type !== "autofs")),
    automounts: new PolledTable(clock, () => readMounts((type) => type === "autofs")),
    swaps: new PolledTable(clock, () => {
      const has = readPaths("/proc/swaps", 0);
      // Resolve symlinks, such as those in /dev/disk.
      return (path) => has(realPath(path));
    }),
    devices: new PolledTable(clock, () => (path) => isDevicePath(path) && existsSync(path)),
  };
}

class PolledTable implements KernelTable {
  readonly #clock: Clock;
  readonly #read: () => KernelTable["has"];
  readonly #listeners = new Set<(has: KernelTable["has"]) => void>();
  #cancel: (() => void) | undefined;

  constructor(clock: Clock, read: () => KernelTable["has"]) {
    this.#clock = clock;
    this.#read = read;
  }

  has(path: string): boolean {
    return this.#read()(path);
  }

  add(listener: (has: KernelTable["has"]) => void): () => void {
    if (this.#listeners.size === 0) this.#arm();
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#cancel?.();
    };
  }

  #arm(): void {
    this.#cancel = this.#clock.setTimer(POLL_MS, () => {
      this.#arm();
      this.refresh();
    });
  }

  refresh(): void {
    if (this.#listeners.size === 0) return;
    const has = this.#read();
    for (const listener of [...this.#listeners]) listener(has);
  }
}

/** Reads the paths in one field of a file's lines. */
function readPaths(file: string, field: number): KernelTable["has"] {
  const paths = new Set(readLines(file).map((line) => fieldsOf(line)[field]));
  return (path) => paths.has(path);
}

/** Reads the mount points of the wanted types. The type follows the optional fields and a dash. */
function readMounts(isWanted: (type: string | undefined) => boolean): KernelTable["has"] {
  const mounts = readLines("/proc/self/mountinfo").map(fieldsOf);
  const wanted = mounts.filter((fields) => isWanted(fields[fields.indexOf("-", 6) + 1]));
  const paths = new Set(wanted.map((fields) => fields[4]));
  return (path) => paths.has(path);
}

/** Returns no lines for a missing table, as on a kernel without swap support. */
function readLines(file: string): readonly string[] {
  try {
    return readFileSync(file, "utf8").trimEnd().split("\n");
  } catch {
    return [];
  }
}

function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

/** Splits a line of a kernel table into fields, and decodes octal escapes such as spaces. */
export function fieldsOf(line: string): readonly string[] {
  return line
    .split(/[ \t]/)
    .map((field) =>
      field.replace(/\\([0-7]{3})/g, (_, digits: string) =>
        String.fromCharCode(Number.parseInt(digits, 8)),
      ),
    );
}
