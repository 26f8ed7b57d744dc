import { lstatSync, readlinkSync, type Stats } from "node:fs";
import { listDirectory } from "../../layer/merged-directory.js";
import { type ByteString, fsPath, toBytes } from "../../system/bytes.js";
import { permissionsOf } from "../../system/windows.js";
import type { Entry, Tree } from "./tree.js";

function typeOf(stats: Stats): Entry["type"] | undefined {
  if (stats.isFile()) return "file";
  if (stats.isDirectory()) return "directory";
  if (stats.isSymbolicLink()) return "symlink";
  if (stats.isCharacterDevice()) return "character";
  if (stats.isBlockDevice()) return "block";
  return stats.isFIFO() ? "fifo" : undefined;
}

function entryAt(hostPath: ByteString): Entry | undefined {
  const stats = lstatSync(fsPath(hostPath), { throwIfNoEntry: false });
  const type = stats && typeOf(stats);
  if (stats === undefined || type === undefined) return undefined;
  const { dev, ino, rdev, mtimeMs, ctimeMs } = stats;
  return {
    type,
    mode: permissionsOf(stats.mode),
    uid: 0,
    gid: 0,
    size: type === "file" ? stats.size : 0,
    mtime: Math.floor(mtimeMs / 1_000),
    linkTarget: type === "symlink" ? readlinkSync(fsPath(hostPath), "latin1") : undefined,
    major: (rdev >>> 8) & 0xfff,
    minor: (rdev & 0xff) | ((rdev >>> 12) & 0xfff00),
    hostPath,
    hostIdentity: `${dev} ${ino} ${mtimeMs} ${ctimeMs}`,
    hostChangedMs: Math.max(mtimeMs, ctimeMs),
  };
}

/** Presents a build context's directory, with one `lstat` for each file. Sockets are left out. */
export function hostTree(directory: string): Tree {
  const root = toBytes(directory);
  const directories = new Set<ByteString>();
  const isDirectory = (path: ByteString): boolean =>
    directories.has(path) || get(path)?.type === "directory";
  function get(path: ByteString): Entry | undefined {
    if (path !== "/" && !isDirectory(path.slice(0, path.lastIndexOf("/")) || "/")) return undefined;
    const entry = entryAt(root + path);
    if (entry?.type === "directory") directories.add(path);
    return entry;
  }
  return { get, list: (path) => (isDirectory(path) ? listDirectory(root + path) : []) };
}
