import { chmodSync, constants, lchownSync } from "node:fs";
import { type ByteString, fsPath } from "../system/bytes.js";
import { runSyscalls, type Syscall } from "../system/syscalls.js";
import type { TarHeader } from "../tar/header.js";
import type { Directory, Leaf, Metadata } from "./tree.js";

const SPECIAL_TYPES: Partial<Record<TarHeader["type"], number>> = {
  character: constants.S_IFCHR,
  block: constants.S_IFBLK,
  fifo: constants.S_IFIFO,
};

/** Returns true for devices and FIFOs. */
export function isSpecial({ type }: TarHeader): boolean {
  return type in SPECIAL_TYPES;
}

/** Returns true for attributes that belong to the host. An image must not control overlayfs. */
export function isHostXattr(name: ByteString): boolean {
  return /^(?:trusted|user)\.overlay\./.test(name) || name === "security.selinux";
}

/** The kernel's 32-bit encoding of a device number. */
function deviceNumber({ major = 0, minor = 0 }: TarHeader): number {
  return ((minor & 0xff) | (major << 8) | ((minor & ~0xff) << 12)) >>> 0;
}

/**
 * Completes an unpacked layer: creates devices and whiteouts, sets extended attributes and directory
 * metadata, and syncs the file system once.
 *
 * An opaque directory gets a whiteout for each lower entry instead of `trusted.overlay.opaque`.
 * Overlayfs ignores that attribute on a layer's root, and Node.js could not read it back.
 */
export async function finishLayer(root: Directory): Promise<void> {
  const calls: Syscall[] = [];
  const firstPaths = new Map<Leaf, ByteString>();

  function setAttributes(path: ByteString, metadata: Metadata): void {
    if (metadata.xattrsFrom) calls.push(["copyxattrs", path, metadata.xattrsFrom]);
    for (const [name, value] of metadata.xattrs ?? []) {
      if (!isHostXattr(name)) calls.push(["setxattr", path, name, value]);
    }
    calls.push(["utimes", path, metadata.mtime, metadata.mtimeNanoseconds ?? 0]);
  }

  function finishLeaf(path: ByteString, leaf: Leaf, metadata: Metadata): void {
    const type = SPECIAL_TYPES[metadata.type];
    const first = firstPaths.get(leaf);
    if (first !== undefined) {
      if (type) calls.push(["link", path, first]);
      return;
    }
    firstPaths.set(leaf, path);
    const { mode, uid, gid } = metadata;
    if (type) calls.push(["mknod", path, type | mode, uid, gid, deviceNumber(metadata)]);
    setAttributes(path, metadata);
  }

  function finishDirectory(directory: Directory, hidden: boolean): void {
    const { path, children, lower, metadata } = directory;
    const deleted = hidden ? (lower()?.names() ?? []).filter((name) => !children.has(name)) : [];
    for (const [name, child] of children) {
      if (child.kind === "directory") finishDirectory(child, hidden || child.opaque);
      // A whiteout that covers nothing would appear in listings of the mounted directory.
      else if (child.kind === "whiteout") lower()?.lookup(name) && deleted.push(name);
      else if (child.pending) finishLeaf(`${path}/${name}`, child, child.pending);
    }
    for (const name of deleted)
      calls.push(["mknod", `${path}/${name}`, constants.S_IFCHR, 0, 0, 0]);
    lchownSync(fsPath(path), metadata.uid, metadata.gid);
    chmodSync(fsPath(path), metadata.mode);
    setAttributes(path, metadata);
  }

  finishDirectory(root, root.opaque);
  calls.push(["syncfs", root.path]);
  await runSyscalls(calls);
}
