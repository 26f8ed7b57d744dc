import {
  chmodSync,
  closeSync,
  lchownSync,
  lutimesSync,
  mkdirSync,
  openSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { fsPath, toBytes } from "../../system/bytes.js";
import { type Listing, readContent } from "./content.js";
import type { Pacer } from "./pacer.js";

/**
 * Writes the entries of a `Changes` tree into an empty directory, without devices and FIFOs. In such
 * a tree every parent is a directory, so no write passes through a link.
 */
export async function extract(listing: Listing, directory: string, pacer: Pacer): Promise<void> {
  const supported = listing.filter(([, { type }]) => /^(?:directory|symlink|file)$/.test(type));
  const hostPathOf = (path: string) => fsPath(toBytes(directory) + path);
  for (const [path, entry] of supported) {
    if (entry.type === "directory") mkdirSync(hostPathOf(path), 0o700);
    if (entry.type === "symlink") symlinkSync(fsPath(entry.linkTarget!), hostPathOf(path));
    if (entry.type === "file") {
      const fd = openSync(hostPathOf(path), "wx", 0o600);
      try {
        for (const chunk of readContent(entry)) {
          writeFileSync(fd, chunk);
          await pacer.pause();
        }
      } finally {
        closeSync(fd);
      }
    }
    await pacer.pause();
  }
  for (const [path, { type, uid, gid, mode, mtime }] of supported.toReversed()) {
    lchownSync(hostPathOf(path), uid, gid);
    if (type !== "symlink") chmodSync(hostPathOf(path), mode);
    lutimesSync(hostPathOf(path), new Date(mtime * 1000), new Date(mtime * 1000));
    await pacer.pause();
  }
}
