import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { NodeError } from "../../../errors.js";
import { shellWord } from "../../../shell-word.js";

/** A directory has this file while its files are neither the earlier nor the restored ones. */
export const UNFINISHED = ".flotilla-restoring";

/** Throws if a crash has interrupted the restore of a path. */
export async function requireWhole(path: string): Promise<void> {
  if (!(await lstat(join(path, UNFINISHED)).catch(() => undefined))) return;
  throw new NodeError("failed", `the restore of ${path} was interrupted`, {
    hint: `run flotilla backup restore ${shellWord(path)}`,
  });
}
