import { lchown, rename, rmdir, stat, symlink } from "node:fs/promises";
import { dirname } from "node:path";
import { isWithin } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import { below, EARLIER, subpathIn } from "../../data/index.js";
import { newCopyId } from "../../volumes/index.js";
import { isEmpty, isMissing } from "../machine/host-paths.js";
import { createParents } from "../machine/parent-directories.js";

/** The real paths of an old machine's paths that led through a symbolic link. */
export type Links = Readonly<Record<string, string>>;

/** A symbolic link to create. */
export interface Link {
  readonly path: string;
  readonly target: string;
}

/**
 * Chooses the link that leads a path to its earlier place again: the outermost one that is missing, or else
 * one at the path itself. Resolves to undefined if this machine lacks their targets.
 */
export async function chooseLink(given: string, links: Links): Promise<Link | undefined> {
  const candidates = Object.entries(links)
    .map(([path, target]) => ({ path, target }))
    .filter(({ path }) => isWithin(given, path))
    .sort((a, b) => a.path.length - b.path.length);
  for (const link of candidates) {
    const isOnlyLink = below(link.target, subpathIn(link.path, given)) === links[given];
    const isFree = link.path === given || (await isMissing(link.path));
    if (isOnlyLink && isFree && !(await isMissing(link.target))) return link;
  }
  return undefined;
}

/** Creates a link for the owner of its directory. Returns the path that keeps any files which were there. */
export async function createLink(
  { path, target }: Link,
  parents: string | undefined,
): Promise<string | undefined> {
  await createParents(path, parents);
  if (await isEmpty(path)) await rmdir(path);
  const kept = (await isMissing(path)) ? undefined : path + EARLIER + newCopyId();
  if (kept !== undefined) await rename(path, kept);

  await symlink(target, path);
  const { uid, gid } = await stat(dirname(path));
  // Only root may give files away.
  await lchown(path, uid, gid).catch(() => undefined);
  await syncPath(dirname(path));
  return kept;
}
