import { lstatSync, type Stats } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import type { Client } from "@flotilla/client";
import { packPath, type UnpackPathOptions, unpackPath } from "@flotilla/image/build/context";
import type { CopiedPath } from "./run-mounts.js";

/**
 * Copies local paths to a loaded container. Resolves to a function that copies back the files that
 * the container has created or changed, and their owners and modes. It deletes nothing, and leaves
 * other local changes alone.
 */
export async function copyPathsIn(
  api: Client,
  unit: string,
  copies: readonly CopiedPath[],
): Promise<() => Promise<void>> {
  const sent = new Map<string, Stats>();
  const writable = copies.filter(({ readOnly }) => !readOnly);
  const note = async (path: string, hidden: readonly string[]): Promise<void> => {
    if (hidden.includes(path)) return;
    const stats = await lstat(path);
    sent.set(path, stats);
    if (!stats.isDirectory()) return;
    for (const name of await readdir(path)) await note(`${path}/${name}`, hidden);
  };
  for (const { source, hidden } of writable) {
    const paths = hidden.map((inner) => `${source}/${inner}`);
    await note(source, paths);
  }
  for (const { source, target, hidden } of copies) {
    // These are paths, not patterns.
    const omit = hidden.map((path) => path.replace(/[*?[\\!]/g, "\\$&"));
    const archive = packPath(source, { name: `.${target}`, omit });
    await api.containers.copyTo(unit, archive, { path: "/" });
  }
  return async () => {
    for (const { source, target, isDirectory, hidden } of writable) {
      const path = isDirectory ? `${target}/.` : target;
      await unpackPath(await api.containers.copyFrom(unit, { path }), source, {
        omit: hidden,
        owners: process.getuid?.() === 0,
        updates: true,
        keeps: keepsLocalChanges(sent),
      });
    }
  };
}

/** Keeps what has changed on this computer since it was sent, unless the container has changed it too. */
function keepsLocalChanges(
  sent: ReadonlyMap<string, Stats>,
): NonNullable<UnpackPathOptions["keeps"]> {
  return (path, { size, mtime, mode, uid, gid }) => {
    const before = sent.get(path);
    if (before === undefined) return false;
    if (before.isDirectory()) {
      return (before.mode & 0o7777) === mode && before.uid === uid && before.gid === gid;
    }
    const looksAsSent =
      (before.isFile() ? before.size : 0) === size && Math.floor(before.mtimeMs / 1_000) === mtime;
    if (!looksAsSent) return false;
    const now = lstatSync(path, { throwIfNoEntry: false });
    return now?.ctimeMs !== before.ctimeMs || now.mtimeMs !== before.mtimeMs;
  };
}
