import { createHash } from "node:crypto";
import { constants } from "node:fs";
import { lstat, open, opendir, readlink, realpath, stat } from "node:fs/promises";
import { join } from "node:path";

/** The state of a mounted path at one time. */
export interface PathVersion {
  /** `DEVICE:INODE`. A mount stays with its inode if another file is renamed to its path. */
  readonly inode: string;
  /** Covers names, content, owners and modes. Only a small path that is mounted read-only has it. */
  readonly digest?: string | undefined;
}

/** A larger path counts as data, such as a log. The limits also bound the work of the daemon's thread. */
const BYTES_MAX = 500 * 1024;
const ENTRIES_MAX = 200;

/** Reads the version of a path. Returns undefined if the path is missing. */
export async function versionOf(path: string, readOnly: boolean): Promise<PathVersion | undefined> {
  const stats = await stat(path, { bigint: true }).catch(() => undefined);
  if (stats === undefined) return undefined;

  // Files may vanish while they are read.
  const digest = readOnly ? await digestIfSmall(path).catch(() => undefined) : undefined;
  return { inode: `${stats.dev}:${stats.ino}`, digest };
}

async function digestIfSmall(root: string): Promise<string | undefined> {
  const hash = createHash("sha256");
  const paths = [await realpath(root)];
  let bytes = 0;

  // The loop also visits the paths that it appends.
  for (const path of paths) {
    const stats = await lstat(path);
    hash.update(`\0${path}\0${stats.uid}:${stats.gid} ${stats.mode}\0`);
    if (stats.isSymbolicLink()) {
      hash.update(await readlink(path));
    } else if (stats.isFile()) {
      bytes += stats.size;
      if (bytes > BYTES_MAX) return undefined;
      hash.update(await readStart(path, stats.size));
    } else if (stats.isDirectory()) {
      const children = await listAtMost(path, ENTRIES_MAX - paths.length);
      if (children === undefined) return undefined;
      // A directory that is mounted empty waits for data.
      if (paths.length === 1 && children.length === 0) return undefined;
      paths.push(...children);
    }
  }
  return hash.digest("hex");
}

/** Reads the first bytes of a file. A container may have grown it since, or swapped it for a FIFO. */
async function readStart(path: string, bytes: number): Promise<Buffer> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const content = Buffer.alloc(bytes);
    await file.read(content, 0, bytes, 0);
    return content;
  } finally {
    await file.close();
  }
}

/** Returns the sorted paths in a directory, without `.git`, or undefined if there are too many. */
async function listAtMost(directory: string, countMax: number): Promise<string[] | undefined> {
  const paths: string[] = [];
  for await (const { name } of await opendir(directory)) {
    if (name !== ".git") paths.push(join(directory, name));
    if (paths.length > countMax) return undefined;
  }
  return paths.sort();
}
