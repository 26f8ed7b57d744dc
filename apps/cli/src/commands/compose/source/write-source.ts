// Writes the files of a source into a folder. Another user may have chosen their paths.
import type { Stats } from "node:fs";
import { lstat, open, readFile, rename, stat } from "node:fs/promises";
import { dirname, join, posix, sep } from "node:path";
import type { ProjectSource } from "@flotilla/client";
import { pathInProject } from "@flotilla/deploy/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { CliError } from "../../../errors.js";

/** The subfolder for files that were not in the project directory. */
export const OUTSIDE_FOLDER = ".outside";
const STDIN_FILE = "compose.stdin.yaml";

/** The result for one file of a source. */
export interface WrittenFile {
  /** Its path relative to the folder. */
  readonly path: string;
  /** Its path when it was deployed. */
  readonly origin: string;
  /** The cluster does not have the content of a `missing` file. */
  readonly result: "written" | "unchanged" | "missing";
  /** The new name of what was at `path` before. */
  readonly keptAs?: string;
}

/** Returns the place of a source's file in the folder, as a relative path with slashes. */
export function placeInFolder(directory: string, path: string): string {
  if (path === "-") return STDIN_FILE;
  const withoutColon = path.replace(/^([A-Z]):/, "$1");
  return pathInProject(directory, path) ?? OUTSIDE_FOLDER + posix.resolve("/", withoutColon);
}

/**
 * Writes a source into `folder`, which is an absolute path. A file that differs is renamed first.
 * Throws before it writes anything if a file could end up outside the folder.
 */
export async function writeSource(source: ProjectSource, folder: string): Promise<WrittenFile[]> {
  for (const { path } of source.files) {
    await refuseEscape(folder, placeInFolder(source.directory, path));
  }

  // The original directory may have been all that protected its files.
  await makeDirectories(dirname(folder));
  await makeDirectories(folder, 0o700);
  // After a restore, root writes into a user's folder. That user must be able to edit the files.
  const owner = process.getuid?.() === 0 ? await stat(folder) : undefined;

  const written: WrittenFile[] = [];
  for (const { path: origin, mode, content } of source.files) {
    const path = placeInFolder(source.directory, origin);
    const bytes = content === undefined ? undefined : Buffer.from(content, "base64");
    if (bytes === undefined) {
      written.push({ path, origin, result: "missing" });
    } else if (await hasContent(join(folder, path), bytes)) {
      written.push({ path, origin, result: "unchanged" });
    } else {
      const keptAs = await moveAside(folder, path);
      await createFile(join(folder, path), bytes, mode, owner);
      written.push({ path, origin, result: "written", ...(keptAs && { keptAs }) });
    }
  }
  return written;
}

/** Throws if the way from the folder to a file leads through anything but real directories. */
async function refuseEscape(folder: string, path: string): Promise<void> {
  if (sep === "\\" && /[\\:]/.test(path)) {
    throw new CliError(`cannot write ${path}: Windows does not allow this name`, {
      hint: "run the command on Linux or macOS",
    });
  }

  let parent = folder;
  for (const name of path.split("/").slice(0, -1)) {
    parent = join(parent, name);
    const found = await findEntry(parent);
    if (found === undefined) return;
    if (found.isDirectory()) continue;
    const problem = found.isSymbolicLink() ? "a symbolic link" : "not a directory";
    throw new CliError(`cannot write ${path}: ${parent} is ${problem}`, {
      hint: "move it away, or name another folder",
    });
  }
}

async function hasContent(file: string, bytes: Buffer): Promise<boolean> {
  const found = await stat(file).catch(() => undefined);
  if (!found?.isFile() || found.size !== bytes.length) return false;
  return bytes.equals(await readFile(file));
}

/** Renames what is at `path`, as `cp --backup=numbered` does. Returns its new name, if there was one. */
async function moveAside(folder: string, path: string): Promise<string | undefined> {
  if ((await findEntry(join(folder, path))) === undefined) return undefined;

  let number = 1;
  while (await findEntry(join(folder, `${path}.~${number}~`))) number++;
  const keptAs = `${path}.~${number}~`;
  await rename(join(folder, path), join(folder, keptAs));
  return keptAs;
}

/** Creates and syncs a file. It fails if the name exists, so it follows no link. */
async function createFile(file: string, bytes: Buffer, mode: number, owner?: Stats): Promise<void> {
  await makeDirectories(dirname(file));
  await using handle = await open(file, "wx", mode);
  // A file server may not let root give files away.
  if (owner) await handle.chown(owner.uid, owner.gid).catch(() => undefined);
  await handle.writeFile(bytes);
  await handle.sync();
}

function findEntry(path: string): Promise<Stats | undefined> {
  return lstat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
    return undefined;
  });
}
