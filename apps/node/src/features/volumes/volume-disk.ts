import { randomBytes } from "node:crypto";
import {
  chmod,
  lstat,
  mkdir,
  readlink,
  rename,
  rmdir,
  stat,
  symlink,
  unlink,
  utimes,
} from "node:fs/promises";
import { dirname, join, relative, resolve } from "node:path";
import type { ImportDirectory } from "@flotilla/client";
import { makeDirectories, syncPath } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";
import { type CopyName, isCopyName } from "./copies.js";
import { entriesOf, ifMissing } from "./files.js";
import { runProgram } from "./run-program.js";
import { POOL_NAME, SnapshotPool } from "./snapshots/pool.js";

/** Holds copies that are incomplete or half deleted. No volume name starts with a dot. */
const SCRATCH = ".scratch";

/** Holds directories that another program fills. The daemon never deletes them. */
const IMPORTS = ".imports";

/** The entry that holds the file in a volume that stands for a single file. */
export const FILE_ENTRY = "content";

/** A copy as a directory to pack. */
export interface Tree extends AsyncDisposable {
  readonly directory: string;
  /** Its entry is a link that stands for a file. */
  readonly dereference: boolean;
}

/**
 * The volumes on this machine's disk, as `NAME/ID`. A copy appears and disappears by one rename, so a
 * crash never leaves a partial copy under its name. A copy may be a symbolic link to a path of the
 * machine, which is never deleted. A copy with snapshots is a relative link to its subvolume in the pool.
 */
export class VolumeDisk {
  readonly pool: SnapshotPool;
  readonly #wantsSnapshots: (volume: string) => boolean;
  readonly #root: string;
  readonly #signal: AbortSignal;
  /** Scratch directories with another prefix are from an earlier daemon. */
  readonly #run = randomBytes(6).toString("hex");
  #counter = 0;

  /** `signal` aborts when the daemon ends. */
  constructor(root: string, signal: AbortSignal, wantsSnapshots: (volume: string) => boolean) {
    this.pool = new SnapshotPool(root, signal);
    this.#wantsSnapshots = wantsSnapshots;
    this.#root = root;
    this.#signal = signal;
  }

  get directories(): ImportDirectory {
    return { imports: resolve(this.#root, IMPORTS), volumes: resolve(this.#root) };
  }

  pathOf({ name, id }: CopyName): string {
    if (!isCopyName({ name, id })) throw new Error(`invalid volume name ${JSON.stringify(name)}`);
    return join(this.#root, name, id);
  }

  async has(copy: CopyName): Promise<boolean> {
    return (await stat(this.pathOf(copy)).catch(ifMissing(undefined))) !== undefined;
  }

  /** Lists the copies of one volume, or of all. */
  async list(only?: string): Promise<CopyName[]> {
    const copies: CopyName[] = [];
    for (const name of only === undefined ? await entriesOf(this.#root) : [only]) {
      for (const id of await entriesOf(join(this.#root, name))) copies.push({ name, id });
    }
    return copies.filter(isCopyName);
  }

  /** Creates a copy. `fill` writes and syncs its content; if that fails, nothing remains. */
  async create(copy: CopyName, fill?: (directory: string) => Promise<void>): Promise<void> {
    if (this.pool.isAvailable && this.#wantsSnapshots(copy.name)) {
      return this.createSubvolume(copy, fill);
    }
    const path = this.pathOf(copy);
    const scratch = await this.#newScratchPath();
    await mkdir(scratch);
    try {
      await chmod(scratch, 0o755);
      await fill?.(scratch);
      await makeDirectories(dirname(path));
      await rename(scratch, path);
    } catch (error) {
      await this.#erase(scratch).catch(() => undefined);
      throw error;
    }
    await Promise.all([dirname(path), this.#root, dirname(this.#root)].map(syncPath));
  }

  /** Turns an entry of the import directory into a copy. Its content must be synced already. */
  async import(copy: CopyName, entry: string): Promise<void> {
    const source = join(this.directories.imports, entry);
    const stats = await lstat(source).catch(ifMissing(undefined));
    if (!stats?.isDirectory()) {
      throw new NodeError("not-found", `cannot import ${source}: there is no such directory`);
    }
    const path = this.pathOf(copy);
    await makeDirectories(dirname(path));
    await rename(source, path);
    await Promise.all([dirname(path), dirname(source), this.#root].map(syncPath));
  }

  /** Like {@link VolumeDisk.create}, but in the pool even if no unit asks for snapshots yet. */
  createSubvolume(copy: CopyName, fill?: (directory: string) => Promise<void>): Promise<void> {
    return this.#createInPool(copy, async (scratch) => {
      await this.pool.btrfs("subvolume", "create", scratch);
      await chmod(scratch, 0o755);
      await fill?.(scratch);
    });
  }

  /** Creates a writable copy from the snapshot at this path. */
  clone(snapshot: string, copy: CopyName): Promise<void> {
    return this.#createInPool(copy, async (scratch) => {
      await this.pool.btrfs("subvolume", "snapshot", snapshot, scratch);
    });
  }

  /** Mounts the pool, if there is one, and links the subvolumes that a crash left without a link. */
  async openPool(): Promise<void> {
    if (!this.pool.exists) return;
    await this.pool.open();
    for (const entry of await entriesOf(join(this.pool.directory, "live"))) {
      const [name = "", id = ""] = entry.split("@");
      if (isCopyName({ name, id })) await this.#linkToPool({ name, id });
    }
  }

  /** Tells whether a copy belongs to the pool, even if that is not mounted. */
  async isInPool(copy: CopyName): Promise<boolean> {
    return (await this.#linkOf(copy))?.startsWith(`../${POOL_NAME}/`) ?? false;
  }

  /** Makes a copy a link to a path of the machine. A missing path becomes a directory, as in Docker. */
  async link(copy: CopyName, target: string): Promise<void> {
    if ((await stat(target).catch(ifMissing(undefined))) === undefined) {
      await makeDirectories(target, 0o755);
      await chmod(target, 0o755);
      await syncPath(dirname(target));
    }
    if ((await this.targetOf(copy)) === target) return;
    const path = this.pathOf(copy);
    await makeDirectories(dirname(path));
    await symlink(target, path);
    await Promise.all([dirname(path), this.#root, dirname(this.#root)].map(syncPath));
  }

  /** Returns the machine's path that a copy is a link to, if it is such a link. */
  async targetOf(copy: CopyName): Promise<string | undefined> {
    return (await this.isInPool(copy)) ? undefined : this.#linkOf(copy);
  }

  /** Returns a copy as a directory. A linked file gets a temporary one, with constant attributes. */
  async tree(copy: CopyName): Promise<Tree> {
    const path = this.pathOf(copy);
    if ((await stat(path)).isDirectory()) {
      return { directory: path, dereference: false, [Symbol.asyncDispose]: async () => {} };
    }
    const directory = await this.#newScratchPath();
    await mkdir(directory);
    await symlink(path, join(directory, FILE_ENTRY));
    await chmod(directory, 0o755);
    await utimes(directory, 0, 0);
    return { directory, dereference: true, [Symbol.asyncDispose]: () => this.#erase(directory) };
  }

  /** Creates a directory for temporary files. The next daemon deletes it if this one does not. */
  async workDirectory(): Promise<AsyncDisposable & { readonly path: string }> {
    const path = await this.#newScratchPath();
    await mkdir(path);
    return { path, [Symbol.asyncDispose]: () => this.#erase(path) };
  }

  async delete(copy: CopyName): Promise<void> {
    const path = this.pathOf(copy);
    if ((await lstat(path).catch(ifMissing(undefined))) === undefined) return;
    if (await this.isInPool(copy)) return this.#deleteInPool(copy);
    const scratch = await this.#newScratchPath();
    await rename(path, scratch);
    await syncPath(dirname(path));
    await rmdir(dirname(path)).catch(() => undefined);
    await this.#erase(scratch);
  }

  /** Deletes what earlier daemons left unfinished. */
  async clearScratch(): Promise<void> {
    for (const name of await entriesOf(join(this.#root, SCRATCH))) {
      if (!name.startsWith(this.#run)) await this.#erase(join(this.#root, SCRATCH, name));
    }
    const inPool = join(this.pool.directory, "scratch");
    for (const name of await entriesOf(inPool)) {
      if (!name.startsWith(this.#run)) await this.pool.erase(join(inPool, name));
    }
  }

  async #createInPool(copy: CopyName, make: (scratch: string) => Promise<void>): Promise<void> {
    const { pool } = this;
    await pool.reserve(0);
    const scratch = this.#poolScratchPath();
    try {
      await make(scratch);
      await rename(scratch, pool.subvolumeOf(copy));
    } catch (error) {
      await pool.erase(scratch).catch(() => undefined);
      throw error;
    }
    await pool.btrfs("filesystem", "sync", pool.directory);
    await this.#linkToPool(copy);
  }

  async #linkToPool(copy: CopyName): Promise<void> {
    const path = this.pathOf(copy);
    if ((await lstat(path).catch(ifMissing(undefined))) !== undefined) return;
    await makeDirectories(dirname(path));
    await symlink(relative(dirname(path), this.pool.subvolumeOf(copy)), path);
    await Promise.all([dirname(path), this.#root, dirname(this.#root)].map(syncPath));
  }

  /** The link goes last, because a subvolume without one counts as a new copy. */
  async #deleteInPool(copy: CopyName): Promise<void> {
    const { pool } = this;
    const path = this.pathOf(copy);
    await pool.open();
    const scratch = this.#poolScratchPath();
    await rename(pool.subvolumeOf(copy), scratch).catch(ifMissing(undefined));
    await pool.btrfs("filesystem", "sync", pool.directory);
    await unlink(path);
    await syncPath(dirname(path));
    await rmdir(dirname(path)).catch(() => undefined);
    await pool.erase(scratch);
  }

  async #linkOf(copy: CopyName): Promise<string | undefined> {
    const entry = await lstat(this.pathOf(copy)).catch(ifMissing(undefined));
    return entry?.isSymbolicLink() ? readlink(this.pathOf(copy)) : undefined;
  }

  #poolScratchPath(): string {
    return join(this.pool.directory, "scratch", `${this.#run}-${this.#counter++}`);
  }

  async #newScratchPath(): Promise<string> {
    await makeDirectories(join(this.#root, SCRATCH), 0o700);
    return join(this.#root, SCRATCH, `${this.#run}-${this.#counter++}`);
  }

  async #erase(path: string): Promise<void> {
    await runProgram(["rm", "-rf", "--one-file-system", "--", path], this.#signal);
  }
}
