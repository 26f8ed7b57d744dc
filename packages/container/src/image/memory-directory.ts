import { existsSync } from "node:fs";
import {
  chmod,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readlink,
  rm,
  statfs,
  symlink,
} from "node:fs/promises";
import { basename, join } from "node:path";
import { ContainerError } from "../errors.js";

const PREFIX = "flotilla-bundles-";
const BASES = ["/run", "/dev/shm"];
const TMPFS_MAGIC = 0x0102_1994;

/**
 * A directory on tmpfs for the bundles of image containers, which contain environment variables
 * and secrets. It is created on first use. A link in the state directory records its path.
 */
export class MemoryDirectory {
  readonly #stateDirectory: string;
  readonly #link: string;
  #path: Promise<string> | undefined;

  private constructor(stateDirectory: string) {
    this.#stateDirectory = stateDirectory;
    this.#link = join(stateDirectory, "bundles");
  }

  /** Continues with the previous run's directory if `keep` is set, or removes it. */
  static async open(stateDirectory: string, keep: boolean): Promise<MemoryDirectory> {
    const directory = new MemoryDirectory(stateDirectory);
    const previous = await readlink(directory.#link).catch(() => undefined);
    if (previous === undefined) return directory;
    if ((await ownerOf(previous)) === stateDirectory) directory.#path = Promise.resolve(previous);
    if (!keep || directory.#path === undefined) await directory.remove();
    return directory;
  }

  /** The path, or undefined if no container has needed the directory. */
  async existing(): Promise<string | undefined> {
    return this.#path?.catch(() => undefined);
  }

  /** The path. Throws "resources" if the machine has no tmpfs. */
  path(): Promise<string> {
    this.#path ??= this.#create().catch((error: unknown) => {
      this.#path = undefined;
      throw error;
    });
    return this.#path;
  }

  async remove(): Promise<void> {
    const path = await this.existing();
    this.#path = undefined;
    if (path !== undefined) await rm(path, { recursive: true, force: true });
    await rm(this.#link, { force: true });
  }

  async #create(): Promise<string> {
    for (const base of BASES) {
      if ((await statfs(base).catch(() => undefined))?.type !== TMPFS_MAGIC) continue;
      await removeOrphans(base);
      const path = await mkdtemp(join(base, PREFIX));
      await symlink(this.#stateDirectory, join(path, "owner"));
      await mkdir(join(path, "stage"));
      // The container runtime reaches the staging mount as the container's unprivileged root.
      await chmod(path, 0o711);
      await symlink(path, this.#link);
      return path;
    }
    throw new ContainerError("resources", `containers need a tmpfs at ${BASES.join(" or ")}`);
  }
}

/** The state directory that a directory of ours belongs to. Other users can write to /dev/shm. */
async function ownerOf(path: string): Promise<string | undefined> {
  if (!basename(path).startsWith(PREFIX)) return undefined;
  const entry = await lstat(path).catch(() => undefined);
  if (!entry?.isDirectory() || entry.uid !== process.geteuid?.()) return undefined;
  return readlink(join(path, "owner")).catch(() => undefined);
}

/** Removes the directories of killed daemons whose state directory was deleted. */
async function removeOrphans(base: string): Promise<void> {
  for (const name of await readdir(base)) {
    const path = join(base, name);
    const owner = await ownerOf(path);
    if (owner === undefined || existsSync(owner)) continue;
    await rm(path, { recursive: true, force: true }).catch(() => {});
  }
}
