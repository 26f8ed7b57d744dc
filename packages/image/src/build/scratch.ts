import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { lstat, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import type { ImageStore } from "../api/image-store.js";
import { ignoreMissing } from "../system/failures.js";
import { isCacheMountInUse } from "./cache-mounts.js";

const UNUSED_MS_MAX = 7 * 24 * 3600 * 1000;

/** Scratch directories of running builds. One process owns a store, so all others are left over. */
const active = new Set<string>();

/** The directories of the builder inside a store. */
export function buildDirectories(
  store: ImageStore,
): Record<"scratch" | "cacheMounts" | "contexts", string> {
  const root = join(store.directory, "build");
  return {
    scratch: join(root, "scratch"),
    cacheMounts: join(root, "cache-mounts"),
    contexts: join(root, "contexts"),
  };
}

async function listPaths(directory: string): Promise<string[]> {
  const names = (await readdir(directory).catch(ignoreMissing)) ?? [];
  return names.map((name) => join(directory, name));
}

/** Removes a directory tree, if it exists. */
export function removeTree(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true });
}

async function diskUsage(path: Buffer): Promise<number> {
  const stats = await lstat(path);
  let bytes = stats.blocks * 512;
  for (const name of stats.isDirectory() ? await readdir(path, "buffer") : []) {
    bytes += await diskUsage(Buffer.concat([path, Buffer.from("/"), name]));
  }
  return bytes;
}

async function removeLeftovers(store: ImageStore): Promise<number> {
  let bytes = 0;
  for (const path of await listPaths(buildDirectories(store).scratch)) {
    if (active.has(path)) continue;
    active.add(path);
    try {
      bytes += (await diskUsage(Buffer.from(path)).catch(ignoreMissing)) ?? 0;
      await removeTree(path);
    } finally {
      active.delete(path);
    }
  }
  return bytes;
}

/** Calls `action` with a private directory, and removes it and those of killed builds. */
export async function withScratch<T>(
  store: ImageStore,
  action: (directory: string) => Promise<T>,
): Promise<T> {
  await removeLeftovers(store);
  const directory = join(buildDirectories(store).scratch, randomUUID());
  active.add(directory);
  try {
    await makeDirectories(directory, 0o700);
    return await action(directory);
  } finally {
    await removeTree(directory).finally(() => active.delete(directory));
  }
}

/**
 * Removes the directories of `RUN --mount=type=cache` and the kept contexts that were unused for seven
 * days, or with `all` every one that no step uses now. Returns the freed bytes.
 * The store's `prune` removes cached layers.
 */
export async function pruneBuildCache(
  store: ImageStore,
  options: { readonly all?: boolean | undefined } = {},
): Promise<number> {
  const { scratch, cacheMounts, contexts } = buildDirectories(store);
  for (const path of [...(await listPaths(cacheMounts)), ...(await listPaths(contexts))]) {
    const stats = await lstat(path).catch(ignoreMissing);
    if (!stats || (!options.all && Date.now() - stats.mtimeMs < UNUSED_MS_MAX)) continue;
    // A half-deleted cache must never be mounted, so it moves away first, in one synchronous step.
    if (isCacheMountInUse(path) || !existsSync(path)) continue;
    mkdirSync(scratch, { recursive: true, mode: 0o700 });
    renameSync(path, join(scratch, randomUUID()));
  }
  return removeLeftovers(store);
}
