import { posix } from "node:path";
import { ImageError } from "../../errors.js";
import { type ByteString, quote } from "../../system/bytes.js";
import type { TarHeader } from "../../tar/header.js";

const LINKS_MAX = 40;
const PATH_BYTES_MAX = 4095;
const ENTRIES_MAX = 1_000_000;

/** A file, directory, link or device of a {@link Tree}. */
export interface Entry extends Omit<TarHeader, "path"> {
  /** The host file that holds the content, starting at `offset`. */
  readonly hostPath?: ByteString | undefined;
  readonly offset?: number | undefined;
  /** The device, inode and times of the host file, and the later of those times. */
  readonly hostIdentity?: string | undefined;
  readonly hostChangedMs?: number | undefined;
  /** True if `hostPath` is in an unpacked layer, where it may have extended attributes. */
  readonly inLayer?: boolean | undefined;
  /** SHA-256 of the content in hexadecimal, if it is known already. */
  readonly sha256?: string | undefined;
  /** Entries with the same value are hard links to one file. */
  readonly inode?: string | undefined;
  /** A directory that only exists to hold other entries. It never replaces an existing one. */
  readonly implicit?: boolean | undefined;
}

/** Numeric owner of a file. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** The owner of files from a build context. */
export const ROOT: Owner = { uid: 0, gid: 0 };

/**
 * A read-only file system: a build context, an archive or the layers of a stage. Paths are absolute
 * and normalised. A tree never follows links, so a path below a link does not exist.
 */
export interface Tree {
  get(path: ByteString): Entry | undefined;
  /** Names in a directory, in byte order. */
  list(path: ByteString): readonly ByteString[];
}

/** Returns an entry for a new directory. */
export function newDirectory(owner: Owner, mtime: number): Entry {
  return { type: "directory", mode: 0o755, ...owner, size: 0, mtime, implicit: true };
}

/** A tree with only a root directory. */
export const EMPTY_TREE: Tree = {
  get: (path) => (path === "/" ? newDirectory(ROOT, 0) : undefined),
  list: () => [],
};

/** Appends a name to a normalised directory path. */
export function childOf(directory: ByteString, name: ByteString): ByteString {
  return directory === "/" ? `/${name}` : `${directory}/${name}`;
}

/**
 * Resolves symbolic links as if the tree were the root of the file system: neither `..` nor an
 * absolute link can leave it. The result need not exist.
 */
export function resolvePath(tree: Tree, path: ByteString): ByteString {
  const pending = path.split("/").reverse();
  let resolved = "/";
  let links = 0;
  for (let name = pending.pop(); name !== undefined; name = pending.pop()) {
    if (name === "" || name === ".") continue;
    const next = name === ".." ? posix.dirname(resolved) : childOf(resolved, name);
    const entry = tree.get(next);
    if (entry?.type !== "symlink") {
      resolved = next;
      continue;
    }
    if (++links > LINKS_MAX) {
      throw new ImageError("build-failed", `too many levels of symbolic links in ${quote(path)}`);
    }
    if (entry.linkTarget!.startsWith("/")) resolved = "/";
    pending.push(...entry.linkTarget!.split("/").reverse());
  }
  return resolved;
}

/** Yields the path of everything below a directory, parents first. `enter` can skip directories. */
export function* walk(
  tree: Tree,
  directory: ByteString,
  enter: (path: ByteString) => boolean = () => true,
): Generator<[ByteString, Entry]> {
  for (const name of tree.list(directory)) {
    const path = childOf(directory, name);
    const entry = tree.get(path);
    if (entry === undefined) continue;
    yield [path, entry];
    if (entry.type === "directory" && enter(path)) yield* walk(tree, path, enter);
  }
}

/** Additions to a base tree, held in memory. Nothing is written under these names on the host. */
export class Changes implements Tree {
  readonly #base: Tree;
  readonly #entries = new Map<ByteString, Entry>();
  readonly #children = new Map<ByteString, ByteString[]>();
  /** Paths at and below which the base is hidden. */
  readonly #replaced = new Set<ByteString>();

  constructor(base: Tree = EMPTY_TREE) {
    this.#base = base;
  }

  get(path: ByteString): Entry | undefined {
    return this.#entries.get(path) ?? this.#baseAt(path).get(path);
  }

  list(path: ByteString): readonly ByteString[] {
    const inherited = this.#baseAt(path).list(path);
    return [...new Set([...inherited, ...(this.#children.get(path) ?? [])])].sort();
  }

  /** The additions and their parent directories, parents first. */
  entries(): [ByteString, Entry][] {
    return [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Like `put`, but a file may replace a directory and a directory a file, as in `tar -x`. */
  replace(path: ByteString, entry: Entry, parent: Entry): void {
    const existing = this.get(path);
    const isDirectory = entry.type === "directory";
    const changesType = existing !== undefined && isDirectory !== (existing.type === "directory");
    // In a layer, a second directory would show the files of the base's directory again.
    const restoresBase = isDirectory && this.#base.get(path)?.type === "directory";
    if (changesType && !restoresBase && path !== "/") {
      this.#forget(path);
      this.#replaced.add(path);
    }
    this.put(path, entry, parent);
  }

  /** Adds an entry at a resolved path. Missing parents are copies of `parent`. */
  put(path: ByteString, entry: Entry, parent: Entry): void {
    if (path.length > PATH_BYTES_MAX || path.includes("\0")) {
      throw new ImageError("build-failed", `the path ${quote(path)} is too long or contains NUL`);
    }
    const existing = this.get(path);
    const isDirectory = entry.type === "directory";
    if (existing !== undefined && isDirectory !== (existing.type === "directory")) {
      const problem = isDirectory ? "it is not a directory" : "it is a directory";
      throw new ImageError("build-failed", `cannot replace ${quote(path)}: ${problem}`);
    }
    if (path === "/") return;
    if (!this.#entries.has(path)) {
      const directory = posix.dirname(path);
      // A layer must repeat its parent directories, or they would lose their owner and mode.
      if (this.#entries.get(directory)?.type !== "directory") this.put(directory, parent, parent);
      if (this.#entries.size >= ENTRIES_MAX) {
        throw new ImageError("too-large", `more than ${ENTRIES_MAX} files`, {
          hint: "exclude files in .dockerignore",
        });
      }
      if (!this.#children.has(directory)) this.#children.set(directory, []);
      this.#children.get(directory)!.push(posix.basename(path));
    }
    this.#entries.set(path, entry.implicit && existing ? existing : entry);
  }

  #forget(path: ByteString): void {
    for (const name of this.#children.get(path) ?? []) this.#forget(childOf(path, name));
    this.#children.delete(path);
    this.#entries.delete(path);
  }

  #baseAt(path: ByteString): Tree {
    for (let at = path; this.#replaced.size > 0 && at !== "/"; at = posix.dirname(at)) {
      if (this.#replaced.has(at)) return EMPTY_TREE;
    }
    return this.#base;
  }
}
