import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Layer } from "../api/image.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import { ImageError } from "../errors.js";
import { chainIds, splitDigest } from "../oci/digest.js";
import type { Digest } from "../oci/types.js";
import { ignoreMissing, toImageError } from "../system/failures.js";
import { publish } from "../system/files.js";
import type { Progress } from "../transfer/progress.js";
import { type Operation, withTemporary } from "./context.js";

/** Names a snapshot by 128 bits of its chain ID, so that 127 names fit in the mount options. */
export function snapshotName(chainId: Digest): string {
  const bits = BigInt(`0x${splitDigest(chainId).hex.slice(0, 32)}`);
  return bits.toString(36).padStart(25, "0");
}

/** Returns the chain ID of each layer. */
export function chainOf(layers: readonly Layer[]): Digest[] {
  return chainIds(layers.map((layer) => layer.diffId));
}

/** Throws `too-large` if an image exceeds the limits, before anything is transferred. */
export function checkLayers({ limits }: Operation, layers: readonly Layer[]): void {
  if (layers.length > limits.maxLayers) {
    const message = `the image has ${layers.length} layers; the limit is ${limits.maxLayers}`;
    throw new ImageError("too-large", message);
  }
  for (const { digest, size } of layers) {
    if (size <= limits.maxBlobBytes) continue;
    const message = `layer ${digest} has ${size} bytes; the limit is ${limits.maxBlobBytes}`;
    throw new ImageError("too-large", message);
  }
}

/**
 * Unpacks layers in order and returns their directories, top first. The result of a layer depends
 * on those below it (links, parent directories), so snapshots are keyed by chain ID.
 *
 * `downloads[i]` resolves when the blob of layer `i` is stored.
 */
export async function unpackLayers(
  op: Operation,
  layers: readonly Layer[],
  progress: Progress,
  downloads: readonly Promise<unknown>[] = [],
): Promise<string[]> {
  const directories: string[] = [];
  for (const [index, chainId] of chainOf(layers).entries()) {
    const layer = layers[index]!;
    await downloads[index];
    await op.lease.add(chainId);
    await op.lease.add(layer.digest);
    const onProgress = progress.step(layer, "unpacking");
    const directory = await ensureSnapshot(op, chainId, onProgress, (to, report) =>
      op.slots.unpack.run(() => createSnapshot(op, layer, to, directories, report), op.signal),
    );
    progress.finish(layer);
    directories.unshift(directory);
  }
  return directories.length > 0 ? directories : [op.layout.emptyRoot];
}

/** Returns the directory of a leased snapshot. Calls `create` with it, unless it exists. */
export async function ensureSnapshot(
  op: Operation,
  chainId: Digest,
  onProgress: ByteListener,
  create: (directory: string, report: ByteListener) => Promise<void>,
): Promise<string> {
  const directory = join(op.layout.snapshots, snapshotName(chainId));
  await op.shared.run(`snapshot ${chainId}`, { signal: op.signal, onProgress }, async (report) => {
    if (!(await stat(directory).catch(ignoreMissing))) await create(directory, report);
  });
  return directory;
}

async function createSnapshot(
  op: Operation,
  layer: Layer,
  destination: string,
  lowerDirectories: readonly string[],
  onProgress: ByteListener,
): Promise<void> {
  const { disk, limits, signal } = op;
  try {
    if (!(await op.content.has(layer))) throw new ImageError("not-found", "its blob is missing");
    onProgress(0);
    await withTemporary(op, async (directory) => {
      const blobPath = op.content.path(layer.digest);
      const args = { disk, limits, blobPath, diffId: layer.diffId, directory, lowerDirectories };
      await op.workers.run("unpack", args, { signal, onProgress });
      await publish(directory, destination);
    });
  } catch (error) {
    signal.throwIfAborted();
    throw toImageError(error, `cannot unpack layer ${layer.digest}`);
  }
}
