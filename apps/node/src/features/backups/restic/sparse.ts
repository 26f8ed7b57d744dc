import { chmod, chown, rm } from "node:fs/promises";
import { basename, dirname, join, normalize } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { makeDirectories } from "@flotilla/internal/node";
import * as v from "valibot";
import { runProgram, startProgram } from "../../volumes/index.js";
import { ResticError } from "./errors.js";
import { orReadableSize, scanFind } from "./find.js";
import type { Restic } from "./restic.js";
import { restoreReadable } from "./salvage.js";
import { ROOT, readStream, sizeOf } from "./transfer.js";

/** The zeros of a file in a snapshot, and the ID of its directory's tree. */
interface Holes {
  readonly bytes: number;
  readonly tree: string;
}

/** restic stores no holes, but cuts every run of zeros into blobs of this size, with this SHA-256. */
const ZEROS_BYTES = 512 << 10;
const ZEROS = "07854d2fef297a06ba81685e660c332de36d5d18d546927d30daad6d7fda1541";
const MATCH = /"path":("(?:[^"\\]|\\.)*"),"parent_tree":"(\w+)"/g;
/** Writing a file by itself takes a run of restic, which is worth it only for the largest holes. */
const ALONE_BYTES_MIN = 4 << 20;
const ALONE_FILES_MAX = 200;

const Tree = v.object({
  nodes: v.array(
    v.object({
      name: v.string(),
      mode: v.optional(v.number(), 0),
      mtime: v.string(),
      uid: v.number(),
      gid: v.number(),
      links: v.optional(v.number(), 1),
      extended_attributes: v.optional(v.unknown()),
    }),
  ),
});

type File = v.InferOutput<typeof Tree>["nodes"][number] & {
  readonly path: string;
  readonly bytes: number;
};

/** Finds the files of a snapshot that can be restored with holes, by their paths in it. */
async function findHoles(
  restic: Restic,
  snapshot: string,
  signal: AbortSignal,
): Promise<Map<string, Holes>> {
  const found = new Map<string, Holes>();
  const add = ([, quoted = "", tree = ""]: RegExpMatchArray): void => {
    const path: string = JSON.parse(quoted);
    found.set(path, { bytes: (found.get(path)?.bytes ?? 0) + ZEROS_BYTES, tree });
  };
  await scanFind(restic, ["--blob", "--snapshot", snapshot, ZEROS], MATCH, add, signal);
  return found;
}

/**
 * Restores a snapshot of files with their holes, and returns the damaged paths as {@link restoreReadable} does.
 * `reserve` first gets the bytes that the files will take.
 */
export async function restoreSparse(
  restic: Restic,
  snapshot: string,
  directory: string,
  signal: AbortSignal,
  reserve: (bytes: number) => Promise<void>,
): Promise<string[]> {
  const [size, holes] = await Promise.all([
    sizeOf(restic, snapshot, signal).catch(orReadableSize(restic, snapshot, `/${ROOT}`, signal)),
    findHoles(restic, snapshot, signal),
  ]);
  const hasOption = restic.version >= 15;
  const alone = hasOption ? [] : await choose(restic, holes, signal);
  const saved = hasOption ? [...holes.values()] : alone;
  await reserve(
    Math.max(
      0,
      saved.reduce((left, { bytes }) => left - bytes, size),
    ),
  );

  const excluded: string[] = [];
  for (const file of alone) {
    try {
      await writeAlone(restic, snapshot, file, directory, signal);
      excluded.push(file.path);
    } catch (error) {
      if (!(error instanceof ResticError)) throw error;
      // The restore of the other files tells damage from any other cause.
      await rm(join(directory, file.path.slice(ROOT.length + 1)), { force: true });
    }
  }
  return await restoreReadable(restic, snapshot, directory, signal, { excluded });
}

/**
 * Before 0.15, restic allocates each file in full, so sparse ones are written by themselves. Those with
 * more attributes than an owner, a mode and a time are left to restic.
 */
async function choose(
  restic: Restic,
  holes: ReadonlyMap<string, Holes>,
  signal: AbortSignal,
): Promise<File[]> {
  const largest = [...holes]
    .filter(
      ([path]) =>
        path.startsWith(`/${ROOT}/`) && normalize(path) === path && !path.includes("\uFFFD"),
    )
    .filter(([, { bytes }]) => bytes >= ALONE_BYTES_MIN)
    .sort(([, a], [, b]) => b.bytes - a.bytes);
  const trees = new Map<string, v.InferOutput<typeof Tree>>();
  const files: File[] = [];
  for (const [path, { tree, bytes }] of largest.slice(0, ALONE_FILES_MAX)) {
    if (!trees.has(tree))
      trees.set(tree, v.parse(Tree, await restic.query(["cat", "blob", tree], signal)));
    const node = trees.get(tree)?.nodes.find(({ name }) => name === basename(path));
    if (node && node.mode <= 0o777 && node.links <= 1 && !node.extended_attributes)
      files.push({ ...node, path, bytes });
  }
  return files;
}

/** Runs before restic restores the rest, which gives the directories their attributes. */
async function writeAlone(
  restic: Restic,
  snapshot: string,
  { path, uid, gid, mode, mtime }: File,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  const file = join(directory, path.slice(ROOT.length + 1));
  await makeDirectories(dirname(file), 0o700);
  const write = async (output: Readable): Promise<void> => {
    const options = ["bs=64K", "iflag=fullblock", "conv=sparse,excl", "status=none"];
    const { stdin, done } = startProgram(["dd", `of=${file}`, ...options], signal);
    await pipeline(output, stdin).finally(() => done);
  };
  await readStream(restic, snapshot, path.slice(1), write, signal);
  await chown(file, uid, gid);
  await chmod(file, mode);
  await runProgram(["touch", "--date", mtime, "--", file], signal);
}
