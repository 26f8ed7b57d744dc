import { chmod, lstat, mkdir, readlink, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";

const LINKS_MAX = 40;

/** The container runtime mounts its own file systems here. */
const KERNEL_DIRECTORIES = ["dev", "proc", "sys"];

/**
 * Creates a file or directory and its parents below `root` unless it exists. Symbolic links are
 * followed as if `root` were `/`. Returns the resolved path as the container sees it. No other
 * process may be changing the tree.
 */
export async function createInRoot(
  root: string,
  path: string,
  kind: "file" | "directory",
): Promise<string> {
  const pending = partsOf(path);
  const done: string[] = [];
  let links = 0;
  for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
    if (part === "..") {
      done.pop();
      continue;
    }
    if (done.length === 0 && KERNEL_DIRECTORIES.includes(part) && !pending.includes("..")) {
      return join("/", part, ...pending);
    }
    const here = join(root, ...done, part);
    const wanted = pending.length === 0 ? kind : "directory";
    const entry = await lstat(here).catch(() => undefined);
    if (entry?.isSymbolicLink()) {
      if (++links > LINKS_MAX) throw new Error("too many levels of symbolic links");
      const target = await readlink(here);
      if (target.startsWith("/")) done.length = 0;
      pending.unshift(...partsOf(target));
      continue;
    }
    done.push(part);
    if (entry === undefined) await create(here, wanted);
    else if (entry.isDirectory() !== (wanted === "directory")) {
      const is = entry.isDirectory() ? "is" : "is not";
      throw new Error(`${join("/", ...done)} ${is} a directory in the image`);
    }
  }
  return join("/", ...done);
}

/** Replaces whatever the image has at /dev, /proc and /sys, so that no link redirects those mounts. */
export async function createKernelDirectories(root: string): Promise<void> {
  await Promise.all(KERNEL_DIRECTORIES.map((name) => replace(join(root, name), "directory")));
}

/** Creates the files that programs expect of a Docker container, unless something has their place. */
export async function createDockerFiles(root: string): Promise<void> {
  const unlessPresent = (error: NodeJS.ErrnoException): void => {
    if (error.code !== "EEXIST") throw error;
  };
  await create(join(root, ".dockerenv"), "file").catch(unlessPresent);
  // A link could lead out of the root.
  if (!(await lstat(join(root, "etc")).catch(() => undefined))?.isDirectory()) return;
  await symlink("/proc/mounts", join(root, "etc/mtab")).catch(unlessPresent);
}

/** Makes sure that a host path is a real file or directory. Its parent must be resolved. */
export async function replace(path: string, kind: "file" | "directory"): Promise<void> {
  const entry = await lstat(path).catch(() => undefined);
  if (kind === "file" ? entry?.isFile() : entry?.isDirectory()) return;
  if (entry !== undefined) await rm(path, { recursive: true });
  await create(path, kind);
}

async function create(path: string, kind: "file" | "directory"): Promise<void> {
  if (kind === "file") await writeFile(path, "", { flag: "wx" });
  else await mkdir(path);
  await chmod(path, kind === "file" ? 0o644 : 0o755);
}

function partsOf(path: string): string[] {
  return path.split("/").filter((part) => part !== "" && part !== ".");
}
