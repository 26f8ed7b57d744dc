import { existsSync, readFileSync } from "node:fs";
import { lstat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf, sleep } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { findProgram } from "../../../find-program.js";
import { conflict } from "../context.js";
import { type CopyName, isCopyName } from "../copies.js";
import { entriesOf, ifMissing } from "../files.js";
import { PROGRAM_PATH, runProgram } from "../run-program.js";
import { freeBytes, isBtrfs, PoolFile } from "./pool-file.js";

/** The pool's directory among the volumes. No volume name starts with a dot. */
export const POOL_NAME = ".pool";
/** The group of the snapshots that users take. */
export const USER_GROUP = "user";

/** A read-only snapshot. It belongs to a volume's name on one machine, and outlives the volume's copies. */
export interface Snapshot {
  readonly name: string;
  /** Its purpose, such as `user` or `backup`. Only that part of the daemon deletes it. */
  readonly group: string;
  /** Sorts by time. Snapshots of one instant share it. */
  readonly id: string;
}

/** A pool file is checked this often for whether it has to grow. */
const GROW_MS = 500;
const PROGRAMS = ["btrfs", "mkfs.btrfs", "losetup", "findmnt", "fallocate"];

/**
 * The btrfs file system for volumes that have snapshots: the data directory's own, or a pool file.
 * It holds `live/NAME@ID`, `snapshots/GROUP/NAME/ID`, and unfinished subvolumes in `scratch`.
 */
export class SnapshotPool {
  readonly directory: string;
  readonly isAvailable: boolean = hasBtrfs();
  readonly #file: PoolFile;
  readonly #signal: AbortSignal;
  #isOpen = false;
  /** Opening and growing take turns. */
  #turn: Promise<unknown> = Promise.resolve();

  /** `signal` aborts when the daemon ends. */
  constructor(volumes: string, signal: AbortSignal) {
    this.directory = join(volumes, POOL_NAME);
    this.#file = new PoolFile(this.directory, signal);
    this.#signal = signal;
  }

  /** False until a volume has needed the pool. */
  get exists(): boolean {
    return this.#file.exists || existsSync(join(this.directory, "live"));
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Creates and mounts the pool, if that is still to do. */
  async open(): Promise<void> {
    if (!this.#isOpen) await this.#inTurn(() => this.#open());
  }

  /** Opens the pool and grows it, and throws unless `bytes` fit. */
  async reserve(bytes: number): Promise<void> {
    await this.open();
    if (this.#file.exists) await this.#inTurn(() => this.#file.grow(bytes));
    const free = await this.#room();
    if (free >= bytes) return;
    const [oldest] = await this.list(USER_GROUP);
    const snapshots =
      oldest && `, or delete a snapshot with flotilla volume snapshot rm ${oldest.id}`;
    throw conflict(
      `the snapshot pool has ${Math.floor(free / 2 ** 20)} MiB left, and the machine's disk is too full to grow it`,
      `delete files from its volumes or from the disk${snapshots ?? ""}`,
    );
  }

  /** Tells whether `bytes` fit into the open pool as it is. */
  async hasRoom(bytes: number): Promise<boolean> {
    return !this.#isOpen || (await this.#room()) >= bytes;
  }

  async close(): Promise<void> {
    await this.#turn;
    if (this.#isOpen && this.#file.exists) await this.#file.unmount();
  }

  /** Returns the subvolume of a copy. */
  subvolumeOf({ name, id }: CopyName): string {
    if (!isCopyName({ name, id })) throw new Error(`invalid volume name ${JSON.stringify(name)}`);
    return join(this.directory, "live", `${name}@${id}`);
  }

  /** Tells whether a copy is a subvolume of the pool. */
  holds(copy: CopyName): Promise<boolean> {
    return lstat(this.subvolumeOf(copy)).then(() => true, ifMissing(false));
  }

  pathOf({ name, group, id }: Snapshot): string {
    if (!isCopyName({ name, id }) || !/^[a-z-]+$/.test(group)) {
      throw new Error(`invalid snapshot ${JSON.stringify({ name, group, id })}`);
    }
    return join(this.directory, "snapshots", group, name, id);
  }

  /** Creates and returns the directory of a volume's snapshots. */
  async directoryOf(name: string, group: string): Promise<string> {
    await this.open();
    const directory = dirname(this.pathOf({ name, group, id: "0".repeat(16) }));
    await makeDirectories(directory, 0o700);
    return directory;
  }

  /** Lists a group's snapshots of one volume, or of all, oldest first. */
  async list(group: string, only?: string): Promise<Snapshot[]> {
    if (this.exists) await this.open();
    const directory = join(this.directory, "snapshots", group);
    const found: Snapshot[] = [];
    for (const name of only === undefined ? await entriesOf(directory) : [only]) {
      for (const id of await entriesOf(join(directory, name))) found.push({ name, group, id });
    }
    return found.filter(isCopyName).sort((a, b) => Number(a.id > b.id) - Number(a.id < b.id));
  }

  /** Tells whether a snapshot exists and is complete. `btrfs receive` makes it read-only at its very end. */
  async isComplete(snapshot: Snapshot): Promise<boolean> {
    const all = await this.list(snapshot.group, snapshot.name);
    if (!all.some(({ id }) => id === snapshot.id)) return false;
    return (await this.btrfs("property", "get", "-ts", this.pathOf(snapshot), "ro")) === "ro=true";
  }

  /** Deletes a snapshot, if it exists. */
  delete(snapshot: Snapshot): Promise<void> {
    return this.erase(this.pathOf(snapshot));
  }

  /** Deletes a subvolume of the pool, if it exists. */
  async erase(path: string): Promise<void> {
    if (!(await lstat(path).then(() => true, ifMissing(false)))) return;
    // btrfs refuses a subvolume that contains others.
    await this.btrfs("subvolume", "delete", path).catch(() =>
      runProgram(["rm", "-rf", "--", path], this.#signal),
    );
  }

  /** Returns the reasons why a snapshot of a copy would be incomplete. */
  async unshippable(copy: CopyName): Promise<string[]> {
    const listed = await this.btrfs("subvolume", "list", "-o", this.subvolumeOf(copy));
    const nested = listed.split("\n", 3).filter((line) => line !== "");
    return nested.map((line) => {
      const path = line.slice(line.indexOf(`@${copy.id}/`) + copy.id.length + 2);
      return `${JSON.stringify(path)} is a btrfs subvolume, which snapshots leave out`;
    });
  }

  /** Tells whether a copy's top two levels have `chattr +C`, which `btrfs send` does not carry. */
  async hasNoCowFiles(copy: CopyName): Promise<boolean> {
    const script = `find "$0" -maxdepth 2 -type d -exec lsattr -d {} + 2>/dev/null | grep -m 1 '^[^ ]*C' || :`;
    return (await runProgram(["sh", "-c", script, this.subvolumeOf(copy)], this.#signal)) !== "";
  }

  /** Runs btrfs(8), and returns its output. */
  btrfs(...args: string[]): Promise<string> {
    return runProgram(["btrfs", ...args], this.#signal);
  }

  #room(): Promise<number> {
    return this.#file.exists ? this.#file.room() : freeBytes(this.directory);
  }

  async #open(): Promise<void> {
    if (this.#isOpen) return;
    const volumes = dirname(this.directory);
    try {
      await makeDirectories(volumes);
      if (!this.#file.exists && !(await isBtrfs(volumes))) await this.#file.create();
      if (this.#file.exists) await this.#file.mount();
      for (const name of ["live", "scratch"]) {
        await makeDirectories(join(this.directory, name));
      }
    } catch (error) {
      throw conflict(
        `cannot open the snapshot pool ${this.directory}: ${messageOf(error)}`,
        "the machine needs btrfs-progs, a kernel with btrfs, and free disk space",
      );
    }
    this.#isOpen = true;
    if (this.#file.exists) void this.#keepGrowing();
  }

  /** A pool that cannot grow is reported by `doctor`, once it is nearly full. */
  async #keepGrowing(): Promise<void> {
    while (!this.#signal.aborted) {
      await this.#inTurn(() => this.#file.grow(0)).catch(() => undefined);
      await sleep(GROW_MS, this.#signal);
    }
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}

function hasBtrfs(): boolean {
  if (process.getuid?.() !== 0 || !PROGRAMS.every((one) => findProgram(one, PROGRAM_PATH))) {
    return false;
  }
  // The device node exists if the kernel has btrfs, built in or as a module that loads on demand.
  const isInKernel = /\bbtrfs\b/.test(readFileSync("/proc/filesystems", "utf8"));
  return (isInKernel || existsSync("/dev/btrfs-control")) && existsSync("/dev/loop-control");
}
