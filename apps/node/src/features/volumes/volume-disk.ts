import { randomBytes } from "node:crypto";
import {
  chmod,
  lstat,
  mkdir,
  open,
  readdir,
  readlink,
  rename,
  rmdir,
  stat,
  symlink,
  utimes,
} from "node:fs/promises";
import { dirname, join } from "node:path";
import { type CopyName, isCopyName } from "./copies.js";
import { runProgram } from "./run-program.js";

/** Holds copies that are incomplete or half deleted. No volume name starts with a dot. */
const SCRATCH = ".scratch";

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
 * machine, which is never deleted.
 */
export class VolumeDisk {
  readonly #root: string;
  readonly #signal: AbortSignal;
  /** Scratch directories with another prefix are from an earlier daemon. */
  readonly #run = randomBytes(6).toString("hex");
  #counter = 0;

  /** `signal` aborts when the daemon ends. */
  constructor(root: string, signal: AbortSignal) {
    this.#root = root;
    this.#signal = signal;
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
    const path = this.pathOf(copy);
    const scratch = await this.#newScratchPath();
    await mkdir(scratch);
    try {
      await chmod(scratch, 0o755);
      await fill?.(scratch);
      await mkdir(dirname(path), { recursive: true });
      await rename(scratch, path);
    } catch (error) {
      await this.#erase(scratch).catch(() => undefined);
      throw error;
    }
    await Promise.all([dirname(path), this.#root, dirname(this.#root)].map(syncDirectory));
  }

  /** Makes a copy a link to a path of the machine. A missing path becomes a directory, as in Docker. */
  async link(copy: CopyName, target: string): Promise<void> {
    if ((await stat(target).catch(ifMissing(undefined))) === undefined) {
      await mkdir(target, { recursive: true, mode: 0o755 });
      await chmod(target, 0o755);
      await syncDirectory(dirname(target));
    }
    if ((await this.targetOf(copy)) === target) return;
    const path = this.pathOf(copy);
    await mkdir(dirname(path), { recursive: true });
    await symlink(target, path);
    await Promise.all([dirname(path), this.#root, dirname(this.#root)].map(syncDirectory));
  }

  /** Returns the path that a copy is a link to, if it is a link. */
  async targetOf(copy: CopyName): Promise<string | undefined> {
    const entry = await lstat(this.pathOf(copy)).catch(ifMissing(undefined));
    return entry?.isSymbolicLink() ? readlink(this.pathOf(copy)) : undefined;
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

  async delete(copy: CopyName): Promise<void> {
    const path = this.pathOf(copy);
    if ((await lstat(path).catch(ifMissing(undefined))) === undefined) return;
    const scratch = await this.#newScratchPath();
    await rename(path, scratch);
    await syncDirectory(dirname(path));
    await rmdir(dirname(path)).catch(() => undefined);
    await this.#erase(scratch);
  }

  /** Deletes what earlier daemons left unfinished. */
  async clearScratch(): Promise<void> {
    for (const name of await entriesOf(join(this.#root, SCRATCH))) {
      if (!name.startsWith(this.#run)) await this.#erase(join(this.#root, SCRATCH, name));
    }
  }

  async #newScratchPath(): Promise<string> {
    await mkdir(join(this.#root, SCRATCH), { recursive: true, mode: 0o700 });
    return join(this.#root, SCRATCH, `${this.#run}-${this.#counter++}`);
  }

  async #erase(path: string): Promise<void> {
    await runProgram(["rm", "-rf", "--one-file-system", "--", path], this.#signal);
  }
}

function ifMissing<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return value;
    throw error;
  };
}

function entriesOf(directory: string): Promise<string[]> {
  return readdir(directory).catch(ifMissing([]));
}

async function syncDirectory(path: string): Promise<void> {
  const handle = await open(path, "r");
  await handle.sync().finally(() => handle.close());
}
