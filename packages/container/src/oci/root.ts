import { constants } from "node:fs";
import { chmod, lstat, mkdir, open, readlink, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { ContainerError } from "../errors.js";

/** As many links as the kernel follows in one path (path_resolution(7)). */
const LINKS_MAX = 40;

const TEXT_BYTES_MAX = 16 << 20;

/** Checks that a container's root is a directory, and returns its path with symlinks resolved. */
export async function checkRoot(directory: string): Promise<string> {
  if (!directory.startsWith("/")) {
    throw new ContainerError("bad-root", `root directory ${directory} is not an absolute path`);
  }
  try {
    const path = await realpath(directory);
    if ((await stat(path)).isDirectory()) return path;
  } catch (cause) {
    const reason = (cause as NodeJS.ErrnoException).code ?? String(cause);
    throw new ContainerError("bad-root", `root directory ${directory}: ${reason}`, { cause });
  }
  throw new ContainerError("bad-root", `root directory ${directory} is not a directory`);
}

/**
 * Creates missing folders in a root. The container runtime would too, but it fails if it races with
 * another container that starts on the same root.
 */
export async function makeFolders(root: string, names: readonly string[]): Promise<void> {
  // Ignore errors, which the container runtime reports better. Symlinks are left alone.
  const make = async (path: string): Promise<void> => {
    await mkdir(path);
    // runc gives a tmpfs the mode of its mount point, which must not depend on the umask.
    await chmod(path, 0o755);
  };
  await Promise.all(names.map((name) => make(join(root, name)).catch(() => {})));
}

/**
 * Where a path of the container is on the host: every symbolic link is followed inside the root,
 * as if it were `/`, so that a link in an image cannot lead out. Undefined where nothing is.
 * `onVisit` receives each path of the container that is looked up on the way.
 */
export async function resolveInRoot(
  root: string,
  path: string,
  onVisit?: (path: string) => void,
): Promise<string | undefined> {
  const pending = path.split("/");
  const done: string[] = [];
  let links = 0;
  for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
    if (part === "" || part === ".") continue;
    if (part === "..") {
      done.pop();
      continue;
    }
    onVisit?.(join("/", ...done, part));
    const here = join(root, ...done, part);
    const found = await lstat(here).catch(() => undefined);
    if (found === undefined) return undefined;
    if (!found.isSymbolicLink()) {
      done.push(part);
      continue;
    }
    if (++links > LINKS_MAX) return undefined;
    const target = await readlink(here);
    if (target.startsWith("/")) done.length = 0;
    pending.unshift(...target.split("/"));
  }
  return join(root, ...done);
}

/**
 * A text file of the container; empty where there is none. A FIFO, a device or a file of more than
 * 16 MiB counts as none, so that an image cannot block or exhaust the daemon.
 */
export async function readInRoot(root: string, path: string): Promise<string> {
  const host = await resolveInRoot(root, path);
  if (host === undefined || !(await lstat(host).catch(() => undefined))?.isFile()) return "";
  const flags = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;
  const file = await open(host, flags).catch(() => undefined);
  if (file === undefined) return "";
  try {
    const { size } = await file.stat();
    if (size > TEXT_BYTES_MAX) return "";
    const { buffer, bytesRead } = await file.read(Buffer.alloc(size), 0, size, 0);
    return buffer.toString("utf8", 0, bytesRead);
  } finally {
    await file.close();
  }
}
