import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import { assemble } from "./assemble.js";
import type { Piece } from "./copy-batch.js";
import { hollow } from "./hollow.js";
import { run } from "./programs.js";
import { isSame, readListing, saveListing } from "./saved-listing.js";
import { type Listing, rawPath, splitPath, type Version } from "./scan.js";

/** A tree as a scan has found it. */
export interface Survey {
  readonly listing: Map<string, Version>;
  /** The entries of `listing` that need a copy. */
  readonly changes: Map<string, Version>;
}

/**
 * An earlier copy of a tree, whose content is saved elsewhere. Its files are *placeholders*: they have their
 * inodes, sizes and attributes, but only a hole as content. The next copy takes over those that are unchanged.
 */
export class Skeleton {
  readonly #tree: string;
  readonly #listingFile: string;
  /** The version of the source that each entry stands for. */
  readonly #saved: Listing;

  /** `directory` is empty, or as {@link Skeleton.keep} has left it. */
  constructor(directory: string) {
    this.#tree = join(directory, "tree");
    this.#listingFile = join(directory, "listing");
    const exists = existsSync(this.#listingFile) && existsSync(this.#tree);
    this.#saved = exists ? readListing(this.#listingFile) : new Map();
  }

  /** Returns the entries that differ from the skeleton, and the directories above them. */
  changesIn(listing: Listing): Map<string, Version> {
    const changes = new Map<string, Version>();
    const addWithParents = (entry: string): void => {
      for (let path = entry; !changes.has(path); [path] = splitPath(path)) {
        const version = listing.get(path);
        if (version === undefined) return;
        changes.set(path, version);
      }
    };

    // If one name of a file needs a copy, its other names must link to that copy.
    const changed = new Set<Version>();
    for (const [path, version] of listing) {
      if (!isSame(this.#saved.get(path), version)) changed.add(version);
    }
    for (const [path, version] of changed.size > 0 ? listing : []) {
      if (changed.has(version)) addWithParents(path);
    }

    // An entry that is excluded now has left its directory's version as it was.
    for (const path of this.#saved.keys()) {
      if (!listing.has(path)) addWithParents(splitPath(path)[0]);
    }
    return changes;
  }

  /** Like `assemble`, but moves the unchanged entries out of the skeleton. A whole directory takes one rename. */
  async assemble(
    { listing, changes }: Survey,
    copied: ReadonlyMap<Version, Piece>,
    places: { readonly target: string; readonly work: string },
  ): Promise<void> {
    if (changes.size === 0) {
      await run(["rm", "-rf", "--one-file-system", "--", places.work]);
      renameSync(this.#tree, places.target);
      return;
    }

    const earlier = join(places.work, "skeleton");
    if (existsSync(this.#tree)) renameSync(this.#tree, earlier);
    const placed = new Map<string, Version>();
    const pieces = new Map(copied);
    for (const [path, version] of listing) {
      if (!changes.has(splitPath(path)[0])) continue;
      placed.set(path, version);
      if (!changes.has(path)) pieces.set(version, { path: `${rawPath(earlier)}/${path}` });
    }
    await assemble(placed, pieces, places);
  }

  /** Makes the assembled `target` the skeleton, and syncs it. Of the changes, it vouches for those that `isSaved`. */
  async keep(
    { listing, changes }: Survey,
    target: string,
    isSaved: (version: Version) => boolean,
  ): Promise<void> {
    if (changes.size > 0) {
      await hollow([...changes.keys()].map((path) => `${rawPath(target)}/${path}`));
      const isKnown = (version: Version, path: string): boolean =>
        !changes.has(path) || isSaved(version);
      saveListing(this.#listingFile, listing, isKnown);
    }
    renameSync(target, this.#tree);
    if (changes.size > 0) await run(["sync", "--file-system", "--", this.#tree]);
  }
}
