import { constants } from "node:fs";
import { type FileHandle, lchown, open, readdir, rmdir, unlink } from "node:fs/promises";
import { join, relative } from "node:path";

// Folders here belong to the users of services. All in them is reached by descriptors, not by paths: their
// owners may still run, and put a link to anywhere in the place of a folder that was just looked at.

/** Whom files are given to. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Below the roots of systemd.exec(5), for dynamic users. */
export const PRIVATE = "private";

const FOLDER = constants.O_RDONLY | constants.O_DIRECTORY;
/** To open a folder, and nothing that a link in its place leads to. */
export const FOLDER_ITSELF: number = FOLDER | constants.O_NOFOLLOW;

/** Each open folder takes a descriptor; what is deeper was made to take them all. */
const DEPTH_MAX = 256;

/** Undefined for what is no folder itself, links to one included. */
export async function openFolder(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, FOLDER_ITSELF);
  } catch (error) {
    if (["ENOTDIR", "ELOOP"].includes(codeOf(error))) return undefined;
    throw error;
  }
}

/** Gives a folder to another user, with all that is in it. */
export async function giveFolder(folder: FileHandle, { uid, gid }: Owner): Promise<void> {
  await visit(folder, (path, inner) => (inner ? inner.chown(uid, gid) : lchown(path, uid, gid)));
  // Last, so that a walk that was cut short is taken up again by the next start.
  await folder.chown(uid, gid);
}

/** Whatever a setting may have been read as, the machine's own directories stay. */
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

/** All that is in a folder, before what holds it. What is mounted there is somebody else's. */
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
      // Somebody else has removed it meanwhile.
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
