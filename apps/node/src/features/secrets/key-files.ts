import { readdir, readFile, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type ClusterKey, parseClusterKey, writeClusterKey } from "./cluster-key.js";

/**
 * The cluster keys on a manager's disk. `FILE` has the key that encrypts. `FILE.ID` has a retired key,
 * which older backups need, or the next one during a rotation. Calls must not overlap.
 */
export class KeyFiles {
  readonly #file: string;
  #primary: ClusterKey | undefined;
  #keys = new Map<string, ClusterKey>();

  constructor(file: string) {
    this.#file = file;
  }

  /** The key in `FILE`, which is not always the cluster's. */
  get primary(): ClusterKey | undefined {
    return this.#primary;
  }

  /** The IDs of the other keys, sorted. */
  get otherIds(): string[] {
    return [...this.#keys.keys()].filter((id) => id !== this.#primary?.id).sort();
  }

  /** All keys, the primary one first. Undefined without that. */
  get all(): [ClusterKey, ...ClusterKey[]] | undefined {
    return this.#primary && [this.#primary, ...this.otherIds.map((id) => this.#keys.get(id)!)];
  }

  get(id: string | undefined): ClusterKey | undefined {
    return id === undefined ? undefined : this.#keys.get(id);
  }

  /** Reads the files. Damaged ones are skipped. */
  async load(): Promise<this> {
    const primary = await read(this.#file);
    const others = await Promise.all((await this.#otherFiles()).map(read));
    this.#primary = primary;
    this.#keys = new Map([primary, ...others].flatMap((key) => (key ? [[key.id, key]] : [])));
    return this;
  }

  /** Saves a key beside the primary one. */
  async add(key: ClusterKey): Promise<void> {
    if (this.#keys.has(key.id)) return;
    await writeClusterKey(`${this.#file}.${key.id}`, key);
    this.#keys.set(key.id, key);
  }

  /** Makes a key the primary one, and keeps the one that it replaces. */
  async setPrimary(key: ClusterKey): Promise<void> {
    await writeClusterKey(this.#file, key);
    await rm(`${this.#file}.${key.id}`, { force: true });
    this.#primary = key;
    this.#keys.set(key.id, key);
  }

  async deletePrimary(): Promise<void> {
    await rm(this.#file, { force: true });
    this.#keys.delete(this.#primary?.id ?? "");
    this.#primary = undefined;
  }

  async deleteAll(): Promise<void> {
    for (const file of await this.#otherFiles()) await rm(file, { force: true });
    await this.deletePrimary();
    this.#keys.clear();
  }

  async #otherFiles(): Promise<string[]> {
    const [directory, name] = [dirname(this.#file), basename(this.#file)];
    return (await readdir(directory))
      .filter((each) => each.startsWith(name) && /^\.[0-9a-f]{16}$/.test(each.slice(name.length)))
      .map((each) => join(directory, each));
  }
}

async function read(file: string): Promise<ClusterKey | undefined> {
  const text = await readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  return text === undefined ? undefined : parseClusterKey(text);
}
