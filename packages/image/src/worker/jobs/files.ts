import { lstatSync, readdirSync, readFileSync, rmdirSync, unlinkSync } from "node:fs";
import { ImageError } from "../../errors.js";
import { MergedDirectory } from "../../layer/merged-directory.js";
import { createRoot, resolve } from "../../layer/tree.js";
import { type ByteString, fsPath, toBytes } from "../../system/bytes.js";

const MAX_READ_BYTES = 16 * 1024 * 1024;

function removeTree(path: ByteString): number {
  const stats = lstatSync(fsPath(path), { throwIfNoEntry: false });
  if (stats === undefined) return 0;
  if (!stats.isDirectory()) {
    unlinkSync(fsPath(path));
    return stats.nlink === 1 ? stats.size : 0;
  }
  let bytes = 0;
  for (const name of readdirSync(fsPath(path), "latin1")) bytes += removeTree(`${path}/${name}`);
  rmdirSync(fsPath(path));
  return bytes;
}

/** Removes files and directory trees, and returns the size of the removed files. */
export function removePaths({ paths }: { readonly paths: readonly string[] }): number {
  return paths.reduce((bytes, path) => bytes + removeTree(toBytes(path)), 0);
}

/** Reads a regular file from unpacked layers, or returns undefined if there is none. */
export function readRootFile(args: {
  readonly lowerDirectories: readonly string[];
  readonly path: string;
}): Uint8Array | undefined {
  const root = createRoot("", () => MergedDirectory.root(args.lowerDirectories));
  const found = resolve(root, toBytes(args.path).split("/"));
  const file = found?.kind === "leaf" ? found.lower : undefined;
  if (!file?.stats.isFile()) return undefined;
  if (file.stats.size > MAX_READ_BYTES) {
    throw new ImageError("too-large", `${JSON.stringify(args.path)} exceeds 16 MiB`);
  }
  return new Uint8Array(readFileSync(fsPath(file.path)));
}
