import { linkSync, lstatSync } from "node:fs";
import { isSame, readListing } from "./saved-listing.js";
import { bytesOf, factsOf, type Listing, rawPath, type Version } from "./scan.js";

/** A finished copy, and the file with its listing. Both must be synced, and nothing may ever write to its files. */
export interface EarlierPaths {
  readonly tree: string;
  readonly listing: string;
}

/** A file with more names is copied again. ext4 allows 65,000, and the new copy may add as many as it has. */
const LINKS_MAX = 30_000;

/**
 * An earlier copy of a tree, with which the next one shares the inodes of unchanged files. A change of a file's
 * mode, owner or attributes gives it a new version too, so a shared inode is never written. Directories are
 * not shared. The earlier copy may be deleted at any time.
 */
export class EarlierCopy {
  readonly #tree: string;
  readonly #saved: Listing;

  constructor({ tree, listing }: EarlierPaths) {
    this.#tree = rawPath(tree);
    this.#saved = readIfPresent(listing);
  }

  /** Tells whether it was made with this version of a regular file. */
  has(path: string, version: Version): boolean {
    return version.startsWith("f") && isSame(this.#saved.get(path), version);
  }

  /** Gives its copy of a version the further name `to`. Returns false if the file must be copied instead. */
  link(path: string, version: Version, to: string): boolean {
    if (!this.has(path, version)) return false;
    const from = bytesOf(`${this.#tree}/${path}`);
    try {
      const stats = lstatSync(from);
      const isWhole = stats.isFile() && stats.size === factsOf(version).size;
      if (!isWhole || stats.nlink > LINKS_MAX) return false;
      linkSync(from, bytesOf(to));
      return true;
    } catch {
      // It is being deleted, or the file system has no links. The copy reports any other problem.
      return false;
    }
  }
}

function readIfPresent(file: string): Listing {
  try {
    return readListing(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return new Map();
    throw error;
  }
}
