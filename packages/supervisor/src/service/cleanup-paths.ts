import { lstat, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { bootId } from "../boot-id.js";
import { removeBelow } from "./folders.js";

/** A path to clean up when an activation ends, and the host directory that contains it. */
export interface CleanupPath {
  readonly root: string;
  readonly path: string;
  /** Remove the path only if it is still a symlink. */
  readonly isLink?: boolean;
}

interface CleanupRecord {
  readonly boot: string;
  /** The paths. The names of this field and of the folder are part of the stored format. */
  readonly leavings: readonly CleanupPath[];
}

const FOLDER = "leavings";

/**
 * Records the paths that activations create outside the supervisor's directory, until they are
 * removed. If the supervisor and its units are killed, the next one can then remove secrets and
 * stale locks that would block a start.
 */
export class CleanupPaths {
  readonly #file: string;
  readonly #log: (message: string) => void;

  constructor(directory: string, unit: string, log: (message: string) => void) {
    this.#file = join(directory, FOLDER, unit);
    this.#log = log;
  }

  /** Records paths before they are created. Errors, such as a full disk, do not block the start. */
  async note(paths: readonly CleanupPath[]): Promise<void> {
    if (paths.length === 0) return;
    const record: CleanupRecord = { boot: bootId(), leavings: paths };
    try {
      await makeDirectories(join(this.#file, ".."));
      await writeFile(this.#file, JSON.stringify(record));
    } catch (error) {
      this.#log(`Failed to record cleanup paths: ${(error as Error).message}`);
    }
  }

  /** Removes paths. `all` means that no recorded path remains, so the record is deleted too. */
  async remove(paths: readonly CleanupPath[], all: boolean): Promise<void> {
    if (paths.length === 0) return;
    for (const entry of paths) {
      await removeCleanupPath(entry).catch((error: Error) => {
        this.#log(`Failed to remove ${entry.path}: ${error.message}`);
      });
    }
    if (all) await rm(this.#file, { force: true }).catch(() => {});
  }
}

/**
 * Deletes the credentials and runtime directories that the units of an earlier supervisor in `directory`
 * have left, except for the `kept` units, which still run. A new supervisor does this itself.
 *
 * @example
 * ```ts
 * await removeStalePaths("/var/lib/example/units", []);
 * ```
 */
export async function removeStalePaths(directory: string, kept: readonly string[]): Promise<void> {
  const units = await readdir(join(directory, FOLDER)).catch(() => []);
  const read = async (unit: string): Promise<CleanupRecord> =>
    parseRecord(await readFile(join(directory, FOLDER, unit), "utf8").catch(() => ""));
  const running = await Promise.all(units.filter((name) => kept.includes(name)).map(read));
  // Units may share a /tmp.
  const used = new Set(running.flatMap((record) => record.leavings.map(({ path }) => path)));
  for (const unit of units.filter((name) => !kept.includes(name))) {
    const file = join(directory, FOLDER, unit);
    const { boot, leavings: paths } = await read(unit);
    // A reboot clears /run, so a path that exists there now belongs to something else.
    const own = paths.filter(
      ({ root, path }) => !used.has(path) && (boot === bootId() || !root.startsWith("/run")),
    );
    const removed = await Promise.allSettled(own.map(removeCleanupPath));
    // On failure, keep the record for the next supervisor to retry.
    if (removed.every(({ status }) => status === "fulfilled")) await rm(file, { force: true });
  }
}

async function removeCleanupPath({ root, path, isLink }: CleanupPath): Promise<void> {
  const found = isLink ? await lstat(path).catch(() => undefined) : undefined;
  if (!isLink || found?.isSymbolicLink()) await removeBelow(root, path);
}

/** Treats a record torn by a machine crash as empty. */
function parseRecord(text: string): CleanupRecord {
  try {
    return JSON.parse(text) as CleanupRecord;
  } catch {
    return { boot: "", leavings: [] };
  }
}
