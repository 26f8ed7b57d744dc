import { ImageError } from "../errors.js";
import { type ByteString, quote } from "../system/bytes.js";
import type { TarHeader } from "../tar/header.js";
import { headerOf, type LowerEntry, type MergedDirectory } from "./merged-directory.js";

/** The kernel's limit on symbolic links in one path. */
const MAX_SYMLINKS = 40;

/** Owner, mode, time and extended attributes that `finishLayer` has yet to set. */
export interface Metadata extends TarHeader {
  /** A lower file whose extended attributes are copied. */
  readonly xattrsFrom?: ByteString | undefined;
}

/** A directory of the layer being unpacked, or one that so far exists only in the layers below. */
export interface Directory {
  readonly kind: "directory";
  readonly parent: Directory | undefined;
  readonly name: ByteString;
  /** Its path on the host. */
  readonly path: ByteString;
  readonly children: Map<ByteString, TreeNode>;
  /**
   * Returns the directory of the same path in the layers below, even if it is hidden. It may wait
   * until those layers are unpacked, so call it only if the result depends on them.
   */
  readonly lower: () => MergedDirectory | undefined;
  /** True if the lower directory's content is hidden. */
  opaque: boolean;
  metadata: Metadata;
}

/** Anything but a directory. Hard links share one object. */
export interface Leaf {
  readonly kind: "leaf";
  readonly symlinkTarget?: ByteString | undefined;
  /** Present if `finishLayer` has work to do. Devices and FIFOs are created only then. */
  readonly pending?: Metadata | undefined;
  /** Present if the file is in a lower layer and not in this one. */
  readonly lower?: LowerEntry | undefined;
}

/** An entry of the layer being unpacked. */
export type TreeNode = Directory | Leaf | { readonly kind: "whiteout" };

/** The metadata of a directory that no layer describes. */
export const DEFAULT_DIRECTORY: Metadata = {
  type: "directory",
  path: "",
  mode: 0o755,
  uid: 0,
  gid: 0,
  size: 0,
  mtime: 0,
};

/** Returns the metadata that a copy of a lower file gets. */
export function inheritedMetadata(entry: LowerEntry): Metadata {
  return { ...headerOf(entry), xattrsFrom: entry.path };
}

function lazily<T>(compute: () => T): () => T {
  let result: { readonly value: T } | undefined;
  return () => {
    result ??= { value: compute() };
    return result.value;
  };
}

/** Creates the root of an empty layer at `path`. `lowerRoot` returns the root of the layers below. */
export function createRoot(path: ByteString, lowerRoot: () => LowerEntry | undefined): Directory {
  return {
    kind: "directory",
    parent: undefined,
    name: "",
    path,
    children: new Map(),
    lower: lazily(() => lowerRoot()?.directory),
    opaque: false,
    metadata: DEFAULT_DIRECTORY,
  };
}

/** Creates a directory node without adding it to its parent. */
export function createDirectory(
  parent: Directory,
  name: ByteString,
  metadata: Metadata,
  lower: Directory["lower"] = lazily(() => parent.lower()?.lookup(name)?.directory),
): Directory {
  const path = `${parent.path}/${name}`;
  // A whiteout or file that the directory replaces has already deleted the lower content.
  const opaque = parent.children.has(name);
  return { kind: "directory", parent, name, path, children: new Map(), lower, opaque, metadata };
}

function hidesLower(directory: Directory | undefined): boolean {
  return directory !== undefined && (directory.opaque || hidesLower(directory.parent));
}

/** Finds a name in the layer or, failing that, in the layers below. */
export function lookup(parent: Directory, name: ByteString): Directory | Leaf | undefined {
  const own = parent.children.get(name);
  if (own !== undefined) return own.kind === "whiteout" ? undefined : own;
  const lower = hidesLower(parent) ? undefined : parent.lower()?.lookup(name);
  if (lower === undefined) return undefined;
  const metadata = inheritedMetadata(lower);
  if (lower.directory) return createDirectory(parent, name, metadata, () => lower.directory);
  return { kind: "leaf", symlinkTarget: metadata.linkTarget, lower };
}

/**
 * Follows a path as a process whose root is `root` would: absolute links restart at the root, and
 * `..` stops there. The host's kernel never follows a link for us, so no path can leave the layer.
 *
 * Returns undefined if a component is missing or is not a directory. With `makeMissing`, missing
 * directories are returned as nodes that are not yet part of the tree.
 */
export function resolve(
  root: Directory,
  components: readonly ByteString[],
  makeMissing = false,
): Directory | Leaf | undefined {
  const remaining = components.toReversed();
  let current: Directory | Leaf = root;
  let symlinks = 0;
  for (let name = remaining.pop(); name !== undefined; name = remaining.pop()) {
    if (current.kind !== "directory") return undefined;
    if (name === "" || name === ".") continue;
    const next: Directory | Leaf | undefined =
      name === ".." ? (current.parent ?? root) : lookup(current, name);
    if (next === undefined) {
      if (!makeMissing) return undefined;
      current = createDirectory(current, name, DEFAULT_DIRECTORY);
    } else if (next.kind === "leaf" && next.symlinkTarget !== undefined) {
      if (++symlinks > MAX_SYMLINKS) {
        const path = quote(components.join("/"));
        throw new ImageError("invalid-layer", `too many levels of symbolic links in ${path}`);
      }
      if (next.symlinkTarget.startsWith("/")) current = root;
      remaining.push(...next.symlinkTarget.split("/").reverse());
    } else {
      current = next;
    }
  }
  return current;
}
