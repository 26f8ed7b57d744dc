import { lstatSync, type Stats } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import type { Client } from "@flotilla/client";
import { packPath } from "@flotilla/image/build/context";
import { type UnpackPathOptions, unpackPath } from "@flotilla/image/internal/build-context";
import { applyDeletions, type SentPaths } from "./deletions.js";
import type { CopiedPath } from "./run-mounts.js";

/**
 * Copies local paths to a loaded container. Resolves to a function that applies the container's changes to
 * them: new and changed files, owners, modes and deletions. It leaves other local changes alone.
 */
export async function copyPathsIn(
  api: Client,
  unit: string,
  copies: readonly CopiedPath[],
): Promise<() => Promise<void>> {
  const writable = new Map<CopiedPath, SentPaths>();
  for (const copy of copies.filter(({ readOnly }) => !readOnly)) {
    writable.set(copy, await listSent(copy));
  }
  for (const { source, target, hidden } of copies) {
    // These are paths, not patterns.
    const omit = hidden.map((path) => path.replace(/[*?[\\!]/g, "\\$&"));
    const archive = packPath(source, { name: `.${target}`, omit });
    await api.containers.copyTo(unit, archive, { path: "/" });
  }
  return async () => {
    for (const [copy, sent] of writable) await copyBack(api, unit, copy, sent);
  };
}

async function listSent({ source, hidden }: CopiedPath): Promise<SentPaths> {
  const omitted = hidden.map((inner) => `${source}/${inner}`);
  const sent = new Map<string, Stats>();
  const note = async (path: string): Promise<void> => {
    if (omitted.includes(path)) return;
    const stats = await lstat(path);
    sent.set(path, stats);
    if (!stats.isDirectory()) return;
    for (const name of await readdir(path)) await note(`${path}/${name}`);
  };
  await note(source);
  return sent;
}

async function copyBack(
  api: Client,
  unit: string,
  { source, target, isDirectory, hidden }: CopiedPath,
  sent: SentPaths,
): Promise<void> {
  const returned = new Set([source]);
  const keeps = keepsLocalChanges(sent);
  const archive = await api.containers.copyFrom(unit, {
    path: isDirectory ? `${target}/.` : target,
  });
  await unpackPath(archive, source, {
    omit: hidden,
    owners: process.getuid?.() === 0,
    updates: true,
    keeps(path, entry) {
      returned.add(path);
      return keeps(path, entry);
    },
  });
  // An incomplete archive has failed by now, so a path that is missing was deleted.
  await applyDeletions(sent, returned);
}

/** Keeps what has changed on this computer since it was sent, unless the container has changed it too. */
function keepsLocalChanges(sent: SentPaths): NonNullable<UnpackPathOptions["keeps"]> {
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
