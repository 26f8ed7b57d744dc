import { rename, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { NodeError } from "../../../errors.js";
import { freeBytes, runProgram } from "../../volumes/index.js";
import { copyFiles, erase, syncAll } from "./files.js";
import { freeName, takenNames } from "./kept-files.js";
import { DRAFT } from "./marks.js";
import OVERWRITE from "./overwrite.pl?raw";

/** How often a file that keeps changing is copied, before it is renamed instead. */
const COPIES_MAX = 2;

/**
 * Gives a file the content and attributes of another, and syncs it. It keeps its inode, and a different
 * content is first copied to `kept`. Resolves to false, and leaves the file as it is, if another program
 * may be writing to it or is running it. It can be repeated after a crash.
 */
export async function tryOverwrite(
  from: string,
  to: string,
  kept: string,
  signal: AbortSignal,
): Promise<boolean> {
  for (let copies = 0; ; copies++) {
    const newest = (await takenNames(kept)).slice(-1);
    const outcome = await runProgram(["perl", "-e", OVERWRITE, to, from, ...newest], signal);
    if (outcome === "written") break;
    if (outcome === "busy" || copies === COPIES_MAX) return false;
    await keepCopy(to, kept, signal);
  }

  // While it preserves links, cp replaces a destination that has several names.
  const options = ["--archive", "--no-preserve=links", "--attributes-only", "-T"];
  await runProgram(["cp", ...options, "--", from, to], signal);
  await syncAll(to, signal);
  return true;
}

/** Copies a file to `kept`, or to a numbered name if that is taken, and syncs it. */
export async function keepCopy(path: string, kept: string, signal: AbortSignal): Promise<void> {
  await erase(kept + DRAFT, signal);
  await copyFiles(path, kept + DRAFT, signal);
  await syncAll(dirname(kept), signal);
  await rename(kept + DRAFT, await freeName(kept));
  await syncAll(dirname(kept), signal);
}

/** Throws unless the disk has room for {@link tryOverwrite}. */
export async function requireRoomToOverwrite(from: string, to: string): Promise<void> {
  const usageOf = async (path: string): Promise<number> => (await stat(path)).blocks * 512;
  const needed = Math.max(await usageOf(from), await usageOf(to));
  const free = await freeBytes(dirname(to));
  if (needed > free) {
    const message = `it needs ${Math.ceil((needed - free) / 2 ** 20)} MiB more at ${to}`;
    throw new NodeError("failed", message, { hint: "free some space" });
  }
}
