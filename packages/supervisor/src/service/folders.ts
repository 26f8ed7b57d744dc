import { constants } from "node:fs";
import { type FileHandle, lchown, open, readdir, rmdir, unlink } from "node:fs/promises";
import { join, relative } from "node:path";

// These folders belong to service users, so their contents are accessed by descriptor, not by path.
// The owner may still be running, and could swap a folder that was just checked for a symlink.

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** The subdirectory for dynamic users under the roots of systemd.exec(5). */
export const PRIVATE = "private";

const FOLDER = constants.O_RDONLY | constants.O_DIRECTORY;
/** Flags that open a folder without following a symlink. */
export const FOLDER_ITSELF: number = FOLDER | constants.O_NOFOLLOW;

/** Each level holds a descriptor open, so a malicious deep tree could exhaust them. */
const DEPTH_MAX = 256;

/** Returns undefined if the path is not a folder, or is a symlink to one. */
export async function openFolder(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, FOLDER_ITSELF);
  } catch (error) {
    if (["ENOTDIR", "ELOOP"].includes(codeOf(error))) return undefined;
    throw error;
  }
}

/** Changes the owner of a folder recursively. */
export async function chownFolder(folder: FileHandle, { uid, gid }: Owner): Promise<void> {
  await visit(folder, (path, inner) => (inner ? inner.chown(uid, gid) : lchown(path, uid, gid)));
  // Do this last, so that the next start repeats an interrupted walk.
  await folder.chown(uid, gid);
}

/** Removes a path under `root`. Refuses the host's own directories, whatever a setting says. */
export async function removeBelow(root: string, path: string): Promise<void> {
  const inner = relative(root, path);
  const names = inner.split("/");
  if (inner === "" || inner === PRIVATE || names[0] === "..") {
    throw new Error(`${path} is not a directory below ${root}`);
  }
  let holder: FileHandle | undefined;
  try {
    holder = await open(root, FOLDER);
    await removeIn(holder, names);
  } catch (error) {
    if (codeOf(error) !== "ENOENT") throw error;
  } finally {
    await holder?.close();
  }
}

async function removeIn(
  holder: FileHandle,
  [name = "", ...below]: readonly string[],
): Promise<void> {
  const path = within(holder, name);
  const folder = await openFolder(path);
  try {
    if (below.length > 0) {
      if (folder) await removeIn(folder, below);
    } else {
      if (folder) await visit(folder, remove);
      await remove(path, folder);
    }
  } finally {
    await folder?.close();
  }
}

function remove(path: string, folder: FileHandle | undefined): Promise<void> {
  return folder ? rmdir(path) : unlink(path);
}

type Visitor = (path: string, folder: FileHandle | undefined) => Promise<void>;

/** Visits a folder's contents, children before parents. Skips other file systems. */
async function visit(folder: FileHandle, visitor: Visitor, depth = 1): Promise<void> {
  if (depth > DEPTH_MAX)
    throw new Error(`directories are nested more than ${DEPTH_MAX} levels deep`);
  const { dev } = await folder.stat();
  for (const name of await readdir(within(folder))) {
    const path = within(folder, name);
    let inner: FileHandle | undefined;
    try {
      inner = await openFolder(path);
      if (inner && (await inner.stat()).dev !== dev) continue;
      if (inner) await visit(inner, visitor, depth + 1);
      await visitor(path, inner);
    } catch (error) {
      // Another process removed it meanwhile.
      if (codeOf(error) !== "ENOENT") throw error;
    } finally {
      await inner?.close();
    }
  }
}

function within({ fd }: FileHandle, name = ""): string {
  return join("/proc/self/fd", `${fd}`, name);
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
