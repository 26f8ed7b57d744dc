import { posix } from "node:path";
import type { ByteString } from "../../system/bytes.js";
import type { Pacer } from "./pacer.js";
import { type Changes, type Entry, resolvePath, type Tree, walk } from "./tree.js";

/** Options of {@link copyInto}. */
export interface CopyOptions {
  /** Applies `--chown` and `--chmod`. */
  readonly adjust: (entry: Entry) => Entry;
  /** The entry for directories that must be created to hold the copy. */
  readonly parent: Entry;
  /** Entries replace files, links and directories of another type, as an archive's do. */
  readonly replaces?: boolean;
  readonly pacer: Pacer;
}

/**
 * Copies a file to `top`, or a directory's contents into it. `top` and `path` are resolved. Links in
 * the destination are followed inside it; links below `path` are copied as links.
 */
export async function copyInto(
  changes: Changes,
  top: ByteString,
  source: { readonly tree: Tree; readonly path: ByteString; readonly entry: Entry },
  { adjust, parent, pacer, replaces }: CopyOptions,
): Promise<void> {
  if (source.entry.type !== "directory") return changes.put(top, adjust(source.entry), parent);
  if (changes.get(top)?.type !== "directory") changes.put(top, parent, parent);
  const directories = new Map([[source.path, top]]);
  for (const [path, entry] of walk(source.tree, source.path)) {
    const target = posix.join(directories.get(posix.dirname(path))!, posix.basename(path));
    if (replaces && !entry.implicit) {
      if (entry.type === "directory") directories.set(path, target);
      changes.replace(target, adjust(entry), parent);
    } else if (entry.type === "directory" && changes.get(target)?.type === "symlink") {
      // Copying lib/ onto /lib -> usr/lib must keep the link, or the image would break.
      directories.set(path, resolvePath(changes, target));
      changes.put(directories.get(path)!, parent, parent);
    } else {
      if (entry.type === "directory") directories.set(path, target);
      changes.put(target, adjust(entry), parent);
    }
    await pacer.pause();
  }
}
