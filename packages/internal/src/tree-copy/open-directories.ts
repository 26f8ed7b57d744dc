import { closeSync, constants, lstatSync, openSync, realpathSync } from "node:fs";
import { bytesOf, factsOf, inodeOf, isDirectory, type Listing, splitPath } from "./scan.js";

/** A directory in which each open directory has its descriptor as its name, also for other processes. */
export const DESCRIPTORS: string = realpathSync("/proc/self/fd");

/**
 * Holds directories of a live tree open. A container can rename a directory, or swap it for a link to the
 * machine's files, and undo that before the next scan. Files are therefore never read by their full path.
 */
export class OpenDirectories implements Disposable {
  readonly #root: string;
  readonly #listing: Listing;
  readonly #descriptors = new Map<string, number | undefined>();

  constructor(root: string, listing: Listing) {
    this.#root = root;
    this.#listing = listing;
  }

  /** Returns an entry's path in {@link DESCRIPTORS}, or undefined if the listed inode has left its place. */
  locate(path: string): string | undefined {
    const version = this.#listing.get(path)!;
    const [directory, name] = isDirectory(version) ? [path, "."] : splitPath(path);
    if (!this.#descriptors.has(directory)) this.#descriptors.set(directory, this.#open(directory));
    const descriptor = this.#descriptors.get(directory);
    if (descriptor === undefined) return undefined;
    const located = `${descriptor}/${name}`;
    const options = { bigint: true, throwIfNoEntry: false } as const;
    const stats = lstatSync(bytesOf(`${DESCRIPTORS}/${located}`), options);
    return stats && inodeOf(stats) === factsOf(version).inode ? located : undefined;
  }

  [Symbol.dispose](): void {
    for (const descriptor of this.#descriptors.values()) {
      if (descriptor !== undefined) closeSync(descriptor);
    }
  }

  #open(path: string): number | undefined {
    try {
      return openSync(bytesOf(`${this.#root}/${path}`), constants.O_DIRECTORY);
    } catch (error) {
      if (hasMoved(error)) return undefined;
      throw error;
    }
  }
}

/** Tells whether opening a path failed because it has something else now, or nothing. */
export function hasMoved(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "ENOENT" || code === "ENOTDIR" || code === "ELOOP" || code === "ENXIO";
}
