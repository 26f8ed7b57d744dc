import { lstatSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { copyWithParents, listOf } from "./copy-with-parents.js";
import { updateLargeFile } from "./large-file.js";
import { compareAttributes } from "./lost-attributes.js";
import { DESCRIPTORS, OpenDirectories } from "./open-directories.js";
import { hasVanished, ProgramError, run } from "./programs.js";
import { bytesOf, factsOf, isDirectory, type Listing, rawPath, type Version } from "./scan.js";
import { TAR_METADATA } from "./tar-metadata.js";

/** The copy of one version. A directory's copy is empty. */
export interface Piece {
  /** In the form of a {@link Listing}'s paths. */
  readonly path: string;
  /** The content of a large file, which later versions reuse. `path` then has only the attributes. */
  readonly content?: string;
  /** The name of an extended attribute that the copy lacks. */
  readonly lostAttribute?: string;
}

/** Entries of a tree to copy. */
export interface Batch {
  /** In the form of a {@link Listing}'s paths. */
  readonly root: string;
  readonly listing: Listing;
  readonly paths: readonly string[];
  /** A new directory for the pieces. */
  readonly directory: string;
  /** The directory that has the content of large files, by inode. */
  readonly contents: string;
  /** The inodes that cannot have such a file: see {@link ambiguousInodes}. */
  readonly ambiguous: ReadonlySet<string>;
  readonly isLive: boolean;
}

const LARGE_BYTES = 8 << 20;

/** Copies entries, and returns the pieces by path. Those that a live tree no longer has are left out. */
export async function copyBatch(batch: Batch): Promise<Map<string, Piece>> {
  const { listing, directory, isLive } = batch;
  using open = new OpenDirectories(batch.root, listing);
  // These map names in DESCRIPTORS to the paths of the listing.
  const directories = new Map<string, string>();
  const files = new Map<string, string>();
  const largeFiles = new Map<string, string>();
  const contents = new Map<string, string>();
  for (const path of batch.paths) {
    const version = listing.get(path)!;
    const name = open.locate(path);
    if (name === undefined) continue;
    const content = await copyIfLarge(name, version, batch);
    if (content !== undefined) contents.set(path, content);
    if (isDirectory(version)) directories.set(name, path);
    else (content === undefined ? files : largeFiles).set(name, path);
  }
  const pieces = new Map<string, Piece>();
  const originals = new Map<string, string>();
  const copy = async (kind: string, entries: Map<string, string>, how: Copy): Promise<void> => {
    if (entries.size === 0) return;
    const target = join(directory, kind);
    mkdirSync(target, { recursive: true });
    if (!(await how([...entries.keys()], target, isLive))) return;
    for (const [name, path] of entries) {
      const piece = join(rawPath(target), name);
      const content = contents.get(path);
      if (!lstatSync(bytesOf(piece), { throwIfNoEntry: false })) continue;
      pieces.set(path, { path: piece, ...(content && { content }) });
      originals.set(piece, `${DESCRIPTORS}/${name}`);
    }
  };
  await Promise.all([
    copy("directories", directories, copyDirectories),
    copy("files", files, copyFiles("--reflink=auto")),
    copy("attributes", largeFiles, copyFiles("--attributes-only")),
  ]);

  const lost = await compareAttributes(originals);
  for (const [path, piece] of pieces) {
    const lostAttribute = lost.get(piece.path);
    if (lostAttribute !== undefined) pieces.set(path, { ...piece, lostAttribute });
  }
  return pieces;
}

/** Returns the inode numbers that several large files have, as on an NFS export with subvolumes. */
export function ambiguousInodes(listing: Listing): Set<string> {
  const versions = new Map<string, Version>();
  const ambiguous = new Set<string>();
  for (const version of listing.values()) {
    const { inode, size } = factsOf(version);
    if (size < LARGE_BYTES) continue;
    if ((versions.get(inode) ?? version) !== version) ambiguous.add(inode);
    versions.set(inode, version);
  }
  return ambiguous;
}

/** Returns the file that has the content now, unless cp has to copy it. */
async function copyIfLarge(
  name: string,
  version: Version,
  { contents, ambiguous }: Batch,
): Promise<string | undefined> {
  const { type, inode, size } = factsOf(version);
  if (type !== "f" || size < LARGE_BYTES || ambiguous.has(inode)) return undefined;
  const content = join(contents, inode);
  const source = bytesOf(`${DESCRIPTORS}/${name}`);
  return (await updateLargeFile(source, inode, content)) ? content : undefined;
}

/** Copies names in DESCRIPTORS to the same names in `target`. Resolves to false if a copy may be partial. */
type Copy = (names: readonly string[], target: string, isLive: boolean) => Promise<boolean>;

function copyFiles(option: string): Copy {
  return async (names, target, isLive) => {
    try {
      await copyWithParents(names, target, option);
      return true;
    } catch (error) {
      if (error instanceof ProgramError && error.lines.every(wasNotCopied)) return true;
      if (!isLive || !(error instanceof ProgramError)) throw error;
      if (error.lines.some((line) => /No space left|Disk quota/.test(line))) throw error;
      // After any other error, the next pass repeats the batch.
      return false;
    }
  };
}

/** Tells whether cp has left out a file that is no longer there. Programs of the machine cause that even in a pause. */
function wasNotCopied(line: string): boolean {
  return hasVanished(line) || line.endsWith("as it was replaced while being copied");
}

/** cp cannot copy a directory without its entries. tar exits with 1 if one changes meanwhile. */
const copyDirectories: Copy = async (names, target) => {
  const options = ["--file=-", ...TAR_METADATA];
  const create = ["tar", "--create", ...options, "--format=posix", `--directory=${DESCRIPTORS}`];
  // Only `N/.` follows the link N, but tar would extract that name without its attributes.
  const from = ["--no-recursion", "--null", "--files-from=-", "--transform=s,/[.]$,,"];
  const archive = await run([...create, ...from], { input: listOf(names), accepted: [0, 1] });
  const extract = ["tar", "--extract", ...options, "--same-permissions", `--directory=${target}`];
  await run(extract, { input: archive });
  return true;
};
