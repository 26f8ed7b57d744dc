import { lstat, readdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@flotilla/client";
import { packPath, unpackPath } from "@flotilla/image/build/context";
import type { CopiedPath } from "./run-mounts.js";

/**
 * Copies local paths to a loaded container. Resolves to a function that copies back the files that
 * the container has created or changed. It deletes nothing, and leaves other local changes alone.
 */
export async function copyPathsIn(
  api: Client,
  unit: string,
  copies: readonly CopiedPath[],
): Promise<() => Promise<void>> {
  const sent = new Map<string, string>();
  const writable = copies.filter(({ readOnly }) => !readOnly);
  let newest = 0;
  const note = async (path: string, hidden: readonly string[]): Promise<void> => {
    if (hidden.includes(path)) return;
    const stats = await lstat(path);
    const seconds = Math.floor(stats.mtimeMs / 1_000);
    sent.set(path, `${stats.isFile() ? stats.size : 0} ${seconds}`);
    if (!stats.isDirectory()) newest = Math.max(newest, stats.mtimeMs);
    else for (const name of await readdir(path)) await note(`${path}/${name}`, hidden);
  };
  for (const { source, hidden } of writable) {
    const paths = hidden.map((inner) => `${source}/${inner}`);
    await note(source, paths);
  }
  for (const { source, target, hidden } of copies) {
    const archive = packPath(source, { name: `.${target}`, omit: hidden });
    await api.containers.copyTo(unit, archive, { path: "/" });
  }
  // Times have whole seconds, so a change must not fall into the second of the last local one.
  await sleep(Math.max(0, Math.min(1_000, newest + 1_000 - Date.now())));
  return async () => {
    for (const { source, target, isDirectory, hidden } of writable) {
      const path = isDirectory ? `${target}/.` : target;
      await unpackPath(await api.containers.copyFrom(unit, { path }), source, {
        omit: hidden,
        owners: process.getuid?.() === 0,
        keeps: (local, { size, mtime }) => sent.get(local) === `${size} ${mtime}`,
      });
    }
  };
}
