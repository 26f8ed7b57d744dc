import { readFile, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { NodeError } from "../../../errors.js";
import { freeBytes, runProgram } from "../../volumes/index.js";
import { syncAll } from "./files.js";

/** Larger files are not compared, because that would happen on the daemon's thread. */
const COMPARED_BYTES_MAX = 1 << 20;

/**
 * Gives a file the content and attributes of another, and syncs it. It keeps its inode, unless it cannot be
 * opened for writing, like a program that is running.
 */
export async function overwriteFile(from: string, to: string, signal: AbortSignal): Promise<void> {
  // While it preserves links, cp replaces a destination that has several names.
  const options = ["--archive", "--no-preserve=links", "--force", "--reflink=auto", "-T"];
  await runProgram(["cp", ...options, "--", from, to], signal);
  await syncAll(to, signal);
}

/** Throws unless the disk has room for {@link overwriteFile}, and with `keepsCopy` for the earlier content. */
export async function requireRoomToOverwrite(
  from: string,
  to: string,
  keepsCopy: boolean,
): Promise<void> {
  const usageOf = async (path: string): Promise<number> => (await stat(path)).blocks * 512;
  const [newBytes, oldBytes] = await Promise.all([usageOf(from), usageOf(to)]);
  const needed = keepsCopy ? Math.max(newBytes, oldBytes) : newBytes - oldBytes;
  const free = await freeBytes(dirname(to));
  if (needed > free) {
    const message = `it needs ${Math.ceil((needed - free) / 2 ** 20)} MiB more at ${to}`;
    throw new NodeError("failed", message, { hint: "free some space" });
  }
}

/** Tells whether two files are small and have the same content. */
export async function hasSameContent(path: string, other: string): Promise<boolean> {
  const { size } = await stat(path);
  if (size > COMPARED_BYTES_MAX || size !== (await stat(other)).size) return false;
  const content = await readFile(path);
  return content.equals(await readFile(other));
}
