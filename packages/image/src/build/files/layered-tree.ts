import { posix } from "node:path";
import { headerOf, type LowerEntry, MergedDirectory } from "../../layer/merged-directory.js";
import type { ByteString } from "../../system/bytes.js";
import type { Tree } from "./tree.js";

/** Presents host directories, top first, as an overlay mount would. Sockets are left out. */
export function layeredTree(directories: readonly string[]): Tree {
  const known = new Map([["/", MergedDirectory.root(directories)]]);
  function find(path: ByteString): LowerEntry | undefined {
    if (known.has(path)) return known.get(path);
    const parent = posix.dirname(path);
    // Also if it is missing, or each file of a new directory would be looked up in every layer.
    known.set(parent, find(parent));
    const found = known.get(parent)?.directory?.lookup(posix.basename(path));
    if (found?.directory) known.set(path, found);
    return found;
  }
  return {
    get(path) {
      const found = find(path);
      if (found === undefined || found.stats.isSocket()) return undefined;
      const { dev, ino, nlink } = found.stats;
      const inode = nlink > 1n && found.stats.isFile() ? `${dev}:${ino}` : undefined;
      return { ...headerOf(found), hostPath: found.path, inLayer: true, inode };
    },
    list: (path) => find(path)?.directory?.names() ?? [],
  };
}
