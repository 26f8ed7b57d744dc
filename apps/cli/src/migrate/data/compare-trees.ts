import { constants, open } from "node:fs/promises";
import { bytesOf, parseListing, rawPath, run } from "@flotilla/internal/tree-copy";

/** The comparison is part of the downtime, so it reads only the two ends of the newest files. */
const FILES_READ = 64;
const END_BYTES = 256 << 10;

/**
 * Returns a relative path at which a copy differs from its original. It compares the type, mode, owner
 * and link target of every entry, the size and time of every file, and a sample of the content.
 */
export async function findDifference(original: string, copy: string): Promise<string | undefined> {
  const [wanted, found] = await Promise.all([describeTree(original), describeTree(copy)]);
  for (const path of [...wanted.keys(), ...found.keys()]) {
    if (wanted.get(path) !== found.get(path)) return `./${bytesOf(path)}`;
  }

  for (const path of newestFiles(wanted)) {
    const [ours, theirs] = await Promise.all([readEnds(original, path), readEnds(copy, path)]);
    if (!ours.equals(theirs)) return `./${bytesOf(path)}`;
  }
  return undefined;
}

async function describeTree(root: string): Promise<Map<string, string>> {
  const files = ["-type", "f", "-printf", "f %Ts %s %m %U:%G\\0%P\\0"];
  const others = ["-printf", "%y %m %U:%G %l\\0%P\\0"];
  return parseListing(await run(["find", root, ...files, "-o", ...others]));
}

function newestFiles(tree: ReadonlyMap<string, string>): string[] {
  const files = [...tree].flatMap(([path, description]) => {
    const [type, modified] = description.split(" ", 2);
    return type === "f" ? { path, modified: Number(modified) } : [];
  });
  files.sort((a, b) => b.modified - a.modified);
  return files.slice(0, FILES_READ).map(({ path }) => path);
}

async function readEnds(root: string, path: string): Promise<Buffer> {
  await using file = await open(bytesOf(`${rawPath(root)}/${path}`), constants.O_NOFOLLOW);
  const { size } = await file.stat();
  const length = Math.min(size, END_BYTES);
  const ends = Buffer.alloc(2 * length);
  await file.read(ends, 0, length, 0);
  await file.read(ends, length, length, size - length);
  return ends;
}
