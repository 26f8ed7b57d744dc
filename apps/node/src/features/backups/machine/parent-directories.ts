// The directories above a path decide who can reach it, such as a project's folder with the mode 0700. They
// are no part of its snapshot, so the tag `parents` describes them.
import { chmod, chown, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { resolvePath } from "../../data/index.js";
import { isMissing } from "./host-paths.js";

/** Workers write tags too, so no restored parent is writable for everyone. */
const MODE_MASK = 0o2775;

/** Returns the `parents` tag of an absolute path. */
export async function parentsTag(path: string): Promise<string> {
  const parents = await Promise.all(parentsOf(path).map((parent) => stat(parent)));
  return parents
    .map(({ uid, gid, mode }) => `${uid}:${gid}:${(mode & 0o7777).toString(8)}`)
    .join(" ");
}

/**
 * Creates the missing directories above a path, as its `parents` tag describes them. One that the tag lacks
 * is private, unless it is a top-level directory such as /home.
 */
export async function createParents(path: string, tag = ""): Promise<void> {
  const described = tag.split(" ");
  for (const [depth, parent] of parentsOf(path).entries()) {
    const directory = await resolvePath(parent);
    if (!(await isMissing(directory))) continue;
    await makeDirectories(directory, 0o700);

    const [, uid, gid, mode] = /^(\d+):(\d+):([0-7]{1,4})$/.exec(described[depth] ?? "") ?? [];
    if (mode === undefined) {
      if (depth === 0) await chmod(directory, 0o755);
      continue;
    }
    // Only root may give files away.
    await chown(directory, Number(uid), Number(gid)).catch(() => undefined);
    await chmod(directory, Number.parseInt(mode, 8) & MODE_MASK);
  }
}

/** Lists the directories above a path, outermost first and without the root. */
function parentsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === dirname(parent) ? [] : [...parentsOf(parent), parent];
}
