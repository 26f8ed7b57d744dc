import { readdir, rename, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@flotilla/internal/node";
import type { ResolvedImage } from "../api/image.js";
import type { PruneOptions, RemovalResult } from "../api/options.js";
import { ImageError } from "../errors.js";
import type { Digest } from "../oci/types.js";
import { ignoreMissing } from "../system/failures.js";
import { temporaryPath } from "../system/files.js";
import type { StoreContext } from "./context.js";
import { ALGORITHMS } from "./layout.js";
import { chainOf, snapshotName } from "./snapshots.js";

const BUILD_CACHE_TTL_MS = 7 * 24 * 3_600_000;
const PARTIAL_DOWNLOAD_TTL_MS = 3_600_000;

/** Returns the digests of an image's blobs and the chain IDs of its snapshots. */
export function contentOf(image: ResolvedImage): Digest[] {
  const { digest, id, indexDigests, layers } = image;
  return [digest, id, ...indexDigests, ...layers.map((layer) => layer.digest), ...chainOf(layers)];
}

function heldDigests({ catalog, leases }: StoreContext): Set<Digest> {
  return new Set([...leases.digests(), ...[...catalog.pins.entries.values()].flat()]);
}

function isHeld({ digest, indexDigests }: ResolvedImage, held: ReadonlySet<Digest>): boolean {
  return held.has(digest) || indexDigests.some((index) => held.has(index));
}

/** Returns the paths that belong to these digests, whether they exist or not. */
function pathsOf({ content, layout }: StoreContext, digests: Iterable<Digest>): string[] {
  return [...digests].flatMap((digest) => [
    content.path(digest),
    content.partialPath(digest),
    join(layout.snapshots, snapshotName(digest)),
  ]);
}

/** The mark phase. */
function livePaths(store: StoreContext): Set<string> {
  const cached = [...store.catalog.buildCache.entries.values()].map(({ layer }) => layer.digest);
  const digests = [...heldDigests(store), ...cached, ...store.catalog.images().flatMap(contentOf)];
  return new Set([store.layout.emptyRoot, ...pathsOf(store, new Set(digests))]);
}

/** The records that a removal deleted, and the paths that may have become garbage. */
interface Removal extends Omit<RemovalResult, "reclaimedBytes"> {
  readonly candidates: readonly string[];
}

/**
 * Deletes records, then sweeps. Records go before the content that they refer to, and a snapshot is
 * renamed before its files are deleted, so a crash at any point leaves only garbage behind.
 */
async function collect(
  store: StoreContext,
  remove: () => Promise<Removal>,
): Promise<RemovalResult> {
  const trash: string[] = [];
  let reclaimedBytes = 0;
  try {
    const { untagged, deleted } = await store.mutex.run(async () => {
      const removal = await remove();
      const live = livePaths(store);
      for (const path of removal.candidates) {
        const stats = live.has(path) ? undefined : await stat(path).catch(ignoreMissing);
        if (stats?.isDirectory()) {
          trash.push(temporaryPath(store.layout.temporary));
          await rename(path, trash.at(-1)!);
        } else if (stats) {
          await unlink(path);
          reclaimedBytes += stats.size;
        }
      }
      if (trash.length > 0) await syncPath(store.layout.snapshots);
      return removal;
    });
    const paths = trash.splice(0);
    if (paths.length > 0) reclaimedBytes += await store.workers.run("removePaths", { paths });
    return { untagged, deleted, reclaimedBytes };
  } finally {
    if (trash.length > 0) await store.workers.run("removePaths", { paths: trash }).catch(() => {});
  }
}

/** Removes the given content, except for what is in use. */
export async function discard(store: StoreContext, digests: readonly Digest[]): Promise<void> {
  const candidates = pathsOf(store, digests);
  await collect(store, async () => ({ untagged: [], deleted: [], candidates }));
}

/** Implements `ImageStore.remove`. */
export function removeImage(store: StoreContext, reference: string): Promise<RemovalResult> {
  const { catalog } = store;
  return collect(store, async () => {
    const image = catalog.withTags(catalog.require(reference));
    const held = isHeld(image, heldDigests(store));
    if (image.tags.includes(reference) && (held || image.tags.length > 1)) {
      await catalog.tags.delete([reference]);
      return { untagged: [reference], deleted: [], candidates: [] };
    }
    if (held) {
      const pin = [...catalog.pins.entries].find(([, digests]) => isHeld(image, new Set(digests)));
      const user = pin ? JSON.stringify(pin[0]) : "a running operation";
      throw new ImageError("in-use", `cannot remove image ${reference}: it is in use by ${user}`);
    }
    const untagged = await catalog.delete([image.digest]);
    return { untagged, deleted: [image.digest], candidates: pathsOf(store, contentOf(image)) };
  });
}

async function listPaths(directory: string): Promise<string[]> {
  return (await readdir(directory)).map((name) => join(directory, name));
}

/** Implements `ImageStore.prune`. `now` is in milliseconds since 1970. */
export function prune(
  store: StoreContext,
  { all = false, buildCache = false, unusedLayers = false, minAgeMs = 0 }: PruneOptions,
  now: number,
): Promise<RemovalResult> {
  const { catalog, layout } = store;
  return collect(store, async () => {
    const held = heldDigests(store);
    const tagged = new Set(all ? [] : catalog.tags.entries.values());
    const deleted = catalog
      .images()
      .filter((image) => !tagged.has(image.digest) && !isHeld(image, held))
      .filter((image) => minAgeMs === 0 || now - Date.parse(image.storedAt) >= minAgeMs)
      .map((image) => image.digest);
    const untagged = await catalog.delete(deleted);
    const used = unusedLayers ? new Set([...held, ...catalog.images().flatMap(contentOf)]) : null;
    const expired = [...catalog.buildCache.entries].filter(
      ([, { layer, usedAt }]) =>
        buildCache || used?.has(layer.digest) === false || now - usedAt > BUILD_CACHE_TTL_MS,
    );
    await catalog.buildCache.delete(expired.map(([key]) => key));

    // Files go first: on a full disk, renaming a snapshot may need the space that they free.
    const candidates: string[] = [];
    for (const path of await listPaths(layout.ingest)) {
      const modifiedAt = (await stat(path).catch(ignoreMissing))?.mtimeMs ?? now;
      if (all || now - modifiedAt > PARTIAL_DOWNLOAD_TTL_MS) candidates.push(path);
    }
    const directories = [...ALGORITHMS.map((name) => join(layout.blobs, name)), layout.snapshots];
    const stored = await Promise.all(directories.map(listPaths));
    return { untagged, deleted, candidates: candidates.concat(stored.flat()) };
  });
}
