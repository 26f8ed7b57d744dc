import type { Readable } from "node:stream";
import type { BackupFile } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import { splitLines } from "@flotilla/internal/node";
import * as v from "valibot";
import { below, subpathIn } from "../../data/index.js";
import { ResticError } from "./errors.js";
import type { Restic } from "./restic.js";
import { LONG_MS, ROOT } from "./transfer.js";

/** The first line describes the snapshot, and has no path. */
const Node = v.object({
  path: v.optional(v.string(), ""),
  type: v.optional(v.string(), ""),
  size: v.optional(v.number(), 0),
  mtime: v.optional(v.string(), ""),
});

const TYPES: Readonly<Record<string, BackupFile["type"]>> = {
  file: "file",
  dir: "directory",
  symlink: "link",
};

/** Calls `visit` for a relative path of a snapshot and for everything in it. Their paths are relative to it. */
export function walkFiles(
  restic: Restic,
  snapshot: string,
  subpath: string,
  visit: (file: BackupFile) => void | Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  return list(restic, ["--recursive", snapshot], subpath, visit, signal);
}

/** Calls `visit` for a directory of a snapshot, whose path is empty, and for each of its entries. */
export function listDirectory(
  restic: Restic,
  snapshot: string,
  subpath: string,
  visit: (file: BackupFile) => void,
  signal: AbortSignal,
): Promise<void> {
  return list(restic, [snapshot], subpath, visit, signal);
}

/** Describes one relative path of a snapshot, or resolves to undefined if it lacks that. */
export async function findFile(
  restic: Restic,
  snapshot: string,
  subpath: string,
  signal: AbortSignal,
): Promise<BackupFile | undefined> {
  let found: BackupFile | undefined;
  const visit = (file: BackupFile): void => {
    if (file.path === "") found = file;
  };
  await list(restic, [snapshot], subpath, visit, signal).catch((error: unknown) => {
    // restic also loads the directories beside and inside it, which may be damaged.
    if (found === undefined || !(error instanceof ResticError)) throw error;
  });
  return found;
}

async function list(
  restic: Restic,
  args: readonly string[],
  subpath: string,
  visit: (file: BackupFile) => void | Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const root = below(`/${ROOT}`, subpath);
  async function read(output: Readable): Promise<void> {
    for await (const line of splitLines(output)) {
      if (!line.startsWith("{")) continue;
      const { path, type, size, mtime } = v.parse(Node, JSON.parse(line));
      if (!isWithin(path, root)) continue;
      const file = { path: subpathIn(root, path), type: TYPES[type] ?? "other", bytes: size };
      await visit({ ...file, modifiedAt: Date.parse(mtime) || 0 });
    }
  }
  const options = { signal, read, limitMs: LONG_MS, isUrgent: true };
  await restic.run(["ls", "--no-lock", "--json", ...args, root], options);
}
