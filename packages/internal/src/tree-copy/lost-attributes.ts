// cp and tar succeed although the target's file system refuses an extended attribute. ext4 has one block
// for all those of a file, whereas XFS and ZFS take 64 KiB for each.
import { listOf } from "./copy-with-parents.js";
import SCRIPT from "./lost-attributes.pl?raw";
import { perlCommand } from "./perl.js";
import { type RunOptions, run } from "./programs.js";
import { bytesOf, parseListing, rawPath, scan } from "./scan.js";

/** An extended attribute that a copy lacks. */
export interface LostAttribute {
  /** Relative to the tree, whose root is "". */
  readonly path: string;
  readonly name: string;
}

/**
 * Compares copies with their originals, which are given by the copies' paths. Returns the name of a lost
 * attribute for each copy that has one. All text has the form of a listing's paths.
 */
export async function compareAttributes(
  originals: ReadonlyMap<string, string>,
  options: Pick<RunOptions, "signal"> = {},
): Promise<Map<string, string>> {
  if (originals.size === 0) return new Map();
  const input = listOf([...originals].flatMap(([copy, original]) => [original, copy]));
  return parseListing(await run(perlCommand(SCRIPT, ["llistxattr"]), { ...options, input }));
}

/** Returns an attribute that the copy of a file or a tree lacks, if there is one. */
export async function findLostAttribute(
  source: string,
  target: string,
  signal: AbortSignal,
): Promise<LostAttribute | undefined> {
  const [from, to] = [rawPath(source), rawPath(target)];
  const originals = new Map<string, string>();
  for (const path of (await scan(target, [], false)).keys()) {
    const below = path === "" ? "" : `/${path}`;
    originals.set(to + below, from + below);
  }

  const [first] = await compareAttributes(originals, { signal });
  if (first === undefined) return undefined;
  const [copy, name] = first;
  return lostAttribute(copy.slice(to.length + 1), name);
}

/** Converts a path and a name from the form that a listing has. */
export function lostAttribute(path: string, name: string): LostAttribute {
  return { path: bytesOf(path).toString(), name: bytesOf(name).toString() };
}
