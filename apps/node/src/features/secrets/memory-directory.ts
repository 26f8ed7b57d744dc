import { randomUUID } from "node:crypto";
import { existsSync, statfsSync } from "node:fs";
import { chmod, lstat, mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";

/** The statfs(2) types of tmpfs and ramfs. */
const MEMORY_TYPES = [0x01021994, 0x858458f6];

/** Returns the first directory in which this user can keep files in memory, if there is one. */
export function findTmpfs(): string | undefined {
  const candidates = process.getuid?.() === 0 ? ["/run", "/dev/shm"] : ["/dev/shm"];
  return candidates.find(
    (path) => existsSync(path) && MEMORY_TYPES.includes(statfsSync(path).type),
  );
}

/**
 * A machine's directory on tmpfs. `values/` caches the secrets of its units, so that they restart
 * while no manager is reachable. `units/NAME/` holds the files that a running unit sees.
 */
export class MemoryDirectory {
  readonly #root: string | undefined;
  #pruning: Promise<unknown> = Promise.resolve();

  /** `tmpfs` is the result of {@link findTmpfs}. Nothing is created before the first use. */
  constructor(tmpfs: string | undefined, machineId: string) {
    this.#root = tmpfs && join(tmpfs, `flotilla-secrets-${machineId}`);
  }

  /** Returns a cached value. */
  async read(id: string): Promise<Uint8Array | undefined> {
    const path = join(await this.#open("values"), encodeURIComponent(id));
    return readFile(path).catch(ifMissing(undefined));
  }

  /** Caches a value. */
  async write(id: string, value: Uint8Array): Promise<void> {
    const folder = await this.#open("values");
    const temporary = join(folder, `.${randomUUID()}`);
    const options = { mode: 0o400, temporary, isDurable: false };
    await replaceFile(join(folder, encodeURIComponent(id)), value, options);
  }

  /** Creates the directory for a unit's files, or returns the existing one. */
  async unitDirectory(unit: string): Promise<string> {
    // A prune in progress may be deleting the directory of the unit's last run.
    await this.#pruning;
    const path = join(await this.#open("units"), unit);
    await makeOwn(path, 0o711);
    return path;
  }

  /** Deletes a unit's files. */
  async removeUnit(unit: string): Promise<void> {
    if (!(await this.#exists())) return;
    await rm(join(await this.#open("units"), unit), { recursive: true, force: true });
  }

  /** Deletes the entries of a folder for which `keep` is false. Resolves to the number left. */
  prune(name: "values" | "units", keep: (entry: string) => boolean): Promise<number> {
    const left = this.#pruning.then(() => this.#prune(name, keep));
    this.#pruning = left.catch(() => undefined);
    return left;
  }

  async #prune(name: "values" | "units", keep: (entry: string) => boolean): Promise<number> {
    if (!(await this.#exists())) return 0;
    const folder = await this.#open(name);
    let left = 0;
    for (const entry of await readdir(folder)) {
      const isDraft = name === "values" && entry.startsWith(".");
      if (isDraft || keep(name === "values" ? decodeURIComponent(entry) : entry)) left++;
      else await rm(join(folder, entry), { recursive: true, force: true });
    }
    return left;
  }

  /** Deletes everything. */
  async remove(): Promise<void> {
    if (this.#root !== undefined) await rm(this.#root, { recursive: true, force: true });
  }

  async #exists(): Promise<boolean> {
    if (this.#root === undefined) return false;
    return lstat(this.#root).then(() => true, ifMissing(false));
  }

  async #open(name: "values" | "units"): Promise<string> {
    if (this.#root === undefined) {
      throw new NodeError("failed", "this machine has no tmpfs for secrets", {
        hint: "mount a tmpfs on /run or /dev/shm and restart flotillad",
      });
    }
    await makeOwn(this.#root, 0o711);
    const folder = join(this.#root, name);
    await makeOwn(folder, name === "values" ? 0o700 : 0o711);
    return folder;
  }
}

/** Any user can create entries in /dev/shm, so an existing directory must belong to this one. */
async function makeOwn(path: string, mode: number): Promise<void> {
  await mkdir(path, { mode }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EEXIST") throw error;
  });
  const found = await lstat(path);
  if (!found.isDirectory() || found.uid !== process.getuid?.()) {
    const message = `cannot keep secrets in ${path}: it is not a directory of flotillad's user`;
    throw new NodeError("failed", message, { hint: "remove it" });
  }
  if ((found.mode & 0o777) !== mode) await chmod(path, mode);
}

function ifMissing<T>(fallback: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code !== "ENOENT") throw error;
    return fallback;
  };
}
