import {
  chmodSync,
  closeSync,
  constants,
  lchownSync,
  linkSync,
  lutimesSync,
  mkdirSync,
  openSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { fsPath, toBytes } from "../../system/bytes.js";
import { runSyscalls, type Syscall } from "../../system/syscalls.js";
import { type Listing, readContent } from "./content.js";
import type { Pacer } from "./pacer.js";

async function runIfAny(calls: readonly Syscall[]): Promise<void> {
  if (calls.length > 0) await runSyscalls(calls);
}

/**
 * Writes the entries of a `Changes` tree into an empty directory, without devices. In such
 * a tree every parent is a directory, so no write passes through a link.
 */
export async function extract(listing: Listing, directory: string, pacer: Pacer): Promise<void> {
  const supported = listing.filter(([, { type }]) =>
    /^(?:directory|symlink|file|hardlink|fifo)$/.test(type),
  );
  const hostPathOf = (path: string) => fsPath(toBytes(directory) + path);
  for (const [path, entry] of supported) {
    if (entry.type === "directory") mkdirSync(hostPathOf(path), 0o700);
    if (entry.type === "symlink") symlinkSync(fsPath(entry.linkTarget!), hostPathOf(path));
    if (entry.type === "hardlink") linkSync(hostPathOf(`/${entry.linkTarget}`), hostPathOf(path));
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
  await runIfAny(
    supported.flatMap(([path, { type }]): Syscall[] =>
      type === "fifo" ? [["mknod", toBytes(directory) + path, constants.S_IFIFO, 0, 0, 0]] : [],
    ),
  );
  for (const [path, { type, uid, gid, mode, mtime }] of supported.toReversed()) {
    lchownSync(hostPathOf(path), uid, gid);
    if (type !== "symlink") chmodSync(hostPathOf(path), mode);
    lutimesSync(hostPathOf(path), new Date(mtime * 1000), new Date(mtime * 1000));
    await pacer.pause();
  }
  // These come last, because a change of owner removes file capabilities.
  await runIfAny(
    supported.flatMap(([path, { xattrs = [] }]) =>
      [...xattrs].map(
        ([name, value]): Syscall => ["setxattr", toBytes(directory) + path, name, value],
      ),
    ),
  );
}
