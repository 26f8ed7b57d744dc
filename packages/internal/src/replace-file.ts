import * as fs from "node:fs";
import { open, rename, unlink } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { makeDirectories } from "./make-directories.js";
import { syncPath, syncPathSync } from "./sync-path.js";

/** Options of {@link replaceFile} and {@link replaceFileSync}. */
export interface ReplaceOptions {
  /** The new file's mode, from which the umask is taken. By default only its owner has access. */
  readonly mode?: number;
  /** A mode that is set whatever the umask, after the owner. */
  readonly exactMode?: number;
  /** The new file's owner. An ID of -1 stays that of this process. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  /** Creates the missing directories above the file, with this mode. */
  readonly directoryMode?: number;
  /**
   * The path that is written first, on the same file system. The default is `PATH.new`, so that
   * crashes leave at most one such file. Writers that may run concurrently each need their own.
   */
  readonly temporary?: string;
  /** If false, nothing is synced: after a power cut, the file may be outdated or empty. */
  readonly isDurable?: boolean;
}

/**
 * Creates or replaces a file. Readers see its old or its new content, and so does a restart after a
 * power cut. Once this resolves, the new content is on disk. A symbolic link at `path` is replaced,
 * not followed. A failure leaves no temporary file.
 */
export async function replaceFile(
  path: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
  options: ReplaceOptions = {},
): Promise<void> {
  const { mode = 0o600, exactMode, owner, directoryMode } = options;
  const { temporary = `${path}.new`, isDurable = true } = options;
  const firstCreated =
    directoryMode === undefined ? undefined : await makeDirectories(dirname(path), directoryMode);

  // A leftover is not reused, because it may be a link, or have another mode or owner.
  const file = await open(temporary, "wx", mode).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== "EEXIST") throw error;
    await unlink(temporary);
    return open(temporary, "wx", mode);
  });
  try {
    try {
      const isWhole = typeof content === "string" || content instanceof Uint8Array;
      for await (const chunk of isWhole ? [content] : content) await file.writeFile(chunk);
      // chown clears the set-user-ID bit, so it comes first.
      if (owner !== undefined) await file.chown(owner.uid, owner.gid);
      if (exactMode !== undefined) await file.chmod(exactMode);
      if (isDurable) await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await unlink(temporary).catch(() => undefined);
    throw error;
  }

  if (!isDurable) return;
  for (const directory of changedDirectories(path, firstCreated)) {
    await syncPath(directory).catch(ignoreUnsupported);
  }
}

/** Like {@link replaceFile}, for callers that cannot wait. */
export function replaceFileSync(
  path: string,
  content: string | Uint8Array,
  options: ReplaceOptions = {},
): void {
  const { mode = 0o600, exactMode, owner, directoryMode } = options;
  const { temporary = `${path}.new`, isDurable = true } = options;
  const firstCreated =
    directoryMode === undefined
      ? undefined
      : fs.mkdirSync(dirname(path), { recursive: true, mode: directoryMode });

  if (fs.lstatSync(temporary, { throwIfNoEntry: false })) fs.unlinkSync(temporary);
  const file = fs.openSync(temporary, "wx", mode);
  try {
    try {
      fs.writeFileSync(file, content);
      if (owner !== undefined) fs.fchownSync(file, owner.uid, owner.gid);
      if (exactMode !== undefined) fs.fchmodSync(file, exactMode);
      if (isDurable) fs.fsyncSync(file);
    } finally {
      fs.closeSync(file);
    }
    fs.renameSync(temporary, path);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }

  if (!isDurable) return;
  try {
    for (const directory of changedDirectories(path, firstCreated)) syncPathSync(directory);
  } catch (error) {
    ignoreUnsupported(error);
  }
}

/** Lists the directories that have a new entry: the file's own, and the parent of each new one. */
function changedDirectories(path: string, firstCreated: string | undefined): string[] {
  const directories = [dirname(path)];
  if (firstCreated === undefined) return directories;
  const outermost = resolve(firstCreated);
  for (let made = resolve(dirname(path)); made.startsWith(outermost); made = dirname(made)) {
    directories.push(dirname(made));
  }
  return directories;
}

/** Some shared folders cannot sync directories, and a directory that is only writable cannot be opened. */
function ignoreUnsupported(error: unknown): void {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== "EINVAL" && code !== "ENOTSUP" && code !== "EACCES") throw error;
}
