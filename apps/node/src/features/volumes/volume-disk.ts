import { randomBytes } from "node:crypto";
import { chmod, mkdir, open, readdir, rename, rmdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type CopyName, isCopyName } from "./copies.js";
import { runProgram } from "./run-program.js";

/** Holds copies that are incomplete or half deleted. No volume name starts with a dot. */
const SCRATCH = ".scratch";

/**
 * The volumes on this machine's disk, as `NAME/ID`. A copy appears and disappears by one rename, so a
 * crash never leaves a partial copy under its name.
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

  async delete(copy: CopyName): Promise<void> {
    if (!(await this.has(copy))) return;
    const path = this.pathOf(copy);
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
