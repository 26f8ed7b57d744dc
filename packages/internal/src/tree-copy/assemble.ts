import { linkSync, lstatSync, renameSync, utimesSync } from "node:fs";
import type { Piece } from "./copy-batch.js";
import { run } from "./programs.js";
import { bytesOf, isDirectory, type Listing, rawPath, type Version } from "./scan.js";

/** The times of a directory in seconds. Node would read a negative number as the present time. */
type Times = readonly [accessed: string, modified: string];

/** Moves the pieces of a listing to their paths in `target`, and deletes the directory `work` in it. */
export async function assemble(
  listing: Listing,
  pieces: ReadonlyMap<Version, Piece>,
  { target, work }: { readonly target: string; readonly work: string },
): Promise<void> {
  const root = rawPath(target);
  const directories = new Map<string, Times>();
  const placed = new Map<Version, Buffer>();
  for (const [path, version] of listing) {
    const piece = pieces.get(version)!;
    const to = bytesOf(`${root}/${path}`);
    const first = placed.get(version);
    if (first !== undefined) {
      linkSync(first, to);
      continue;
    }
    placed.set(version, to);
    if (isDirectory(version)) directories.set(path, timesOf(piece));
    if (path === "") await copyAttributes(piece, target, work);
    else if (piece.content === undefined) renameSync(bytesOf(piece.path), to);
    else {
      await copyAttributes(piece, piece.content, work);
      renameSync(piece.content, to);
    }
  }
  await run(["rm", "-rf", "--one-file-system", "--", work]);
  for (const [path, times] of directories) utimesSync(bytesOf(`${root}/${path}`), ...times);
}

async function copyAttributes({ path }: Piece, to: string, work: string): Promise<void> {
  // Node can pass only UTF-8 as an argument.
  const from = `${work}/attributes`;
  renameSync(bytesOf(path), from);
  await run(["cp", "--archive", "--attributes-only", "-T", "--", from, to]);
  renameSync(from, bytesOf(path));
}

/** Node sets times to the microsecond, and rounds down. */
function timesOf({ path }: Piece): Times {
  const { atimeNs, mtimeNs } = lstatSync(bytesOf(path), { bigint: true });
  const seconds = (ns: bigint): string => `${(Number(ns / 1_000n) + 0.5) / 1e6}`;
  return [seconds(atimeNs), seconds(mtimeNs)];
}
