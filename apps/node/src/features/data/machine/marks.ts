import { lstat } from "node:fs/promises";
import { join } from "node:path";
import { shellWord } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";

// The names that a replacement in place leaves on a disk. They outlive an update, so they must not change.

/** With the attempt's ID, it names the new files: inside the directory, or as a suffix of its name. */
export const STAGED = ".flotilla-rollback-";
/** With the attempt's ID, it names the files that were replaced, in the same two places. */
export const EARLIER = ".before-restore-";
/** The suffix of a name under which a copy is made, until it is complete. */
export const DRAFT = ".draft";
/** A directory has this file while its files are neither the earlier nor the new ones. */
export const UNFINISHED = ".flotilla-restoring";

/** Patterns for the names of files that are no part of the data around them. */
export const NOT_DATA: readonly string[] = [`${EARLIER}*`, `*${STAGED}*`];

/** Throws if the files at a path are half replaced. The hint restores `name`. */
export async function requireWhole(path: string, name: string = path): Promise<void> {
  if (!(await lstat(join(path, UNFINISHED)).catch(() => undefined))) return;
  throw new NodeError("failed", `the restore of ${name} was interrupted`, {
    hint: `run flotilla backup restore ${shellWord(name)}`,
  });
}
