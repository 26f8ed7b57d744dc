import type { Stats } from "node:fs";
import { lstat, opendir, realpath } from "node:fs/promises";
import { dirname, join } from "node:path";

/** Some files of a volume or a bind mount, by which its data is recognized later. */
export type DataSample = readonly SampledFile[];

interface SampledFile {
  /** Relative to the mount. It is empty if the mount is a file. */
  readonly path: string;
  readonly createdMs: number;
}

const FILES_MAX = 32;
const FILES_PER_DIRECTORY_MAX = 8;
const DIRECTORIES_MAX = 64;
const ENTRIES_PER_DIRECTORY_MAX = 128;

/** A stop removes files too: of SQLite's three, one remains. */
const KEPT_SHARE = 1 / 4;

/**
 * Samples the uppermost files at or below a path, except hidden ones, which `rm *` leaves. Never
 * rejects: a path that is missing or cannot be read has no files.
 */
export async function sampleData(source: string): Promise<DataSample> {
  const root = await realpath(source).catch(() => {});
  const top = root === undefined ? undefined : await entryAt(root);
  if (root === undefined || top === undefined) return [];
  if (!top.isDirectory()) return top.size === 0 ? [] : [{ path: "", createdMs: top.birthtimeMs }];
  const sample: SampledFile[] = [];
  const queue = [""];
  for (const directory of queue) {
    const { files, directories } = await list(root, directory);
    queue.push(...directories.slice(0, DIRECTORIES_MAX - queue.length));
    for (const path of files.slice(0, FILES_PER_DIRECTORY_MAX)) {
      const entry = await entryAt(join(root, path));
      if (entry !== undefined) sample.push({ path, createdMs: entry.birthtimeMs });
      if (sample.length === FILES_MAX) return sample;
    }
  }
  return sample;
}

/** Tells whether a path still has the sampled data, and was neither emptied nor restored. */
export async function hasSampledData(source: string, sample: DataSample): Promise<boolean> {
  if (sample.length === 0) return true;
  const root = await realpath(source).catch(() => {});
  if (root === undefined) return false;
  let kept = 0;
  for (const { path, createdMs } of sample) {
    const entry = await entryAt(join(root, path));
    if (entry === undefined || (path === "" && entry.size === 0)) continue;
    // A restore backdates the files that it creates. A program that replaces its own does not.
    const isRestored = entry.birthtimeMs !== createdMs && entry.mtimeMs < entry.birthtimeMs;
    if (!isRestored && ++kept > sample.length * KEPT_SHARE) return true;
  }
  return false;
}

/** Follows no symbolic link, because a container chooses where those lead. */
async function entryAt(path: string): Promise<Stats | undefined> {
  try {
    return (await realpath(dirname(path))) === dirname(path) ? await lstat(path) : undefined;
  } catch {
    return undefined;
  }
}

async function list(
  root: string,
  directory: string,
): Promise<{ readonly files: string[]; readonly directories: string[] }> {
  const [files, directories]: [string[], string[]] = [[], []];
  let count = 0;
  try {
    for await (const entry of await opendir(join(root, directory))) {
      if (++count > ENTRIES_PER_DIRECTORY_MAX) break;
      if (entry.name.startsWith(".") || entry.name === "lost+found") continue;
      if (entry.isDirectory()) directories.push(join(directory, entry.name));
      else if (entry.isFile()) files.push(join(directory, entry.name));
    }
  } catch {
    // The container may have removed it meanwhile.
  }
  return { files, directories };
}
