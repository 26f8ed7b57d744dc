import type { Stats } from "node:fs";
import { access, constants, lstat, readlink, realpath, stat } from "node:fs/promises";
import { dirname, isAbsolute } from "node:path";

/** The options of `replaceFile` that decide who may use the new file. */
interface Access {
  readonly exactMode: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

/** Linux follows no more links than this. */
const LINKS_MAX = 40;
/** The sticky bit, and write permission for all. */
const SHARED_DIRECTORY = 0o1002;
/** A directory with this bit gives its group to new files. */
const SET_GROUP_ID = 0o2000;
/** The directories of open file descriptors, to which /dev/stdout leads. */
const DESCRIPTORS = /^\/proc\/|^\/dev\/fd$/;

/**
 * Returns the path that a rename must replace in order to write to `file`, which may be a symbolic link.
 * Returns undefined if `file` can only be written in place, as a device, a FIFO or a descriptor can.
 * Rejects if a directory on the way is missing.
 */
export async function replaceablePath(file: string): Promise<string | undefined> {
  let path = file;
  for (let links = 0; links <= LINKS_MAX; links++) {
    const directory = dirname(path);
    if (DESCRIPTORS.test(await realpath(directory).catch(() => directory))) return undefined;

    const entry = await lstat(path).catch(() => undefined);
    if (entry === undefined) await stat(directory);
    if (entry === undefined || entry.isFile()) return path;
    if (!entry.isSymbolicLink() || isPlanted(entry, await stat(directory))) return undefined;

    // `join` would remove a `..` in the target before the links in front of it are followed.
    const target = await readlink(path);
    path = isAbsolute(target) ? target : `${directory}/${target}`;
  }
  return undefined;
}

/**
 * Returns the mode and owner of a file for its replacement, as far as this user can set them.
 * Returns undefined if the file is missing, and rejects if the user may not write to it.
 */
export async function keptAccess(path: string): Promise<Access | undefined> {
  const present = await stat(path).catch(() => undefined);
  if (present === undefined) return undefined;
  await access(path, constants.W_OK);

  const { uid, gid } = present;
  const mode = present.mode & 0o777;
  if (process.geteuid?.() === 0) return { exactMode: mode, owner: { uid, gid } };
  if (process.getgroups?.().includes(gid)) return { exactMode: mode, owner: { uid: -1, gid } };

  // If the new file gets another group, that must not gain access.
  const directory = await stat(dirname(path));
  const inheritsGroup = (directory.mode & SET_GROUP_ID) !== 0 && directory.gid === gid;
  return { exactMode: inheritsGroup ? mode : mode & ~0o070 };
}

/** Tells whether a link is another user's in a directory such as /tmp. Only the kernel may follow that. */
function isPlanted(link: Stats, directory: Stats): boolean {
  const isShared = (directory.mode & SHARED_DIRECTORY) === SHARED_DIRECTORY;
  return isShared && link.uid !== directory.uid && link.uid !== process.geteuid?.();
}
