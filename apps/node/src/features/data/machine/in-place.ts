import { lstat, rename, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { entriesOf, FILE_ENTRY, ifMissing, runProgram } from "../../volumes/index.js";

const PREFIX = ".flotilla-rollback-";
/** The mount point of an ext4 file system keeps its own. */
const KEPT = "lost+found";

/** Copies a file, or the contents and attributes of a directory, with reflinks if possible. */
export async function copyFiles(from: string, to: string, signal: AbortSignal): Promise<void> {
  await runProgram(["cp", "--archive", "--reflink=auto", "-T", "--", from, to], signal);
}

/** Deletes a file or a tree, if it exists. */
export async function erase(path: string, signal: AbortSignal): Promise<void> {
  await runProgram(["rm", "-rf", "--one-file-system", "--", path], signal);
}

/** Syncs the file system that has a path. */
export async function syncAll(path: string, signal: AbortSignal): Promise<void> {
  await runProgram(["sync", "--file-system", "--", path], signal);
}

/**
 * Replaces the files of a directory, or a single file. The directory itself stays, because it may be a
 * mount point or a user's working directory. `install` can be repeated after a crash at any point.
 */
export class InPlace {
  readonly #path: string;
  readonly #isFile: boolean;
  readonly #signal: AbortSignal;
  /** Has the new files. It is renamed to `#moving` once the earlier files are gone. */
  readonly #staged: string;
  readonly #moving: string;

  constructor(place: { path: string; isFile: boolean }, id: string, signal: AbortSignal) {
    const { path, isFile } = place;
    [this.#path, this.#isFile, this.#signal] = [path, isFile, signal];
    this.#staged = isFile ? path + PREFIX + id : join(path, PREFIX + id);
    this.#moving = `${this.#staged}.moving`;
  }

  /** Copies a checkpoint's directory to the same file system, and syncs it. */
  async stage(source: string): Promise<void> {
    await copyFiles(this.#isFile ? join(source, FILE_ENTRY) : source, this.#staged, this.#signal);
    await syncAll(this.#path, this.#signal);
  }

  async drop(): Promise<void> {
    await erase(this.#staged, this.#signal);
    await syncAll(this.#path, this.#signal);
  }

  async install(): Promise<void> {
    const [path, signal] = [this.#path, this.#signal];
    const exists = (one: string): Promise<boolean> => lstat(one).then(() => true, ifMissing(false));
    if (await exists(this.#staged)) {
      if (!this.#isFile) {
        const others = ["!", "-name", KEPT, "!", "-samefile", this.#staged];
        const remove = ["-exec", "rm", "-rf", "--one-file-system", "--", "{}", "+"];
        await runProgram(
          ["find", path, "-mindepth", "1", "-maxdepth", "1", ...others, ...remove],
          signal,
        );
        await syncAll(path, signal);
      }
      await rename(this.#staged, this.#isFile ? path : this.#moving);
      await syncAll(path, signal);
    }
    if (await exists(this.#moving)) {
      if (await exists(join(path, KEPT))) await erase(join(this.#moving, KEPT), signal);
      for (const name of await entriesOf(this.#moving)) {
        await rename(join(this.#moving, name), join(path, name));
      }
      // The staged directory is empty now, so this copies only its owner, mode and attributes.
      await copyFiles(this.#moving, path, signal);
      await syncAll(path, signal);
      await rmdir(this.#moving);
    }
    await syncAll(path, signal);
  }
}
