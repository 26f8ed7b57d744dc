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
import type { JobOptions } from "../worker/pool.js";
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
 * A layer at its place in an image. Its unpacked form depends on the layers below it (links, parent
 * directories), so snapshots are keyed by chain ID.
 */
export interface StackedLayer {
  readonly layer: Layer;
  readonly chainId: Digest;
  /** Where its snapshot is or will be. */
  readonly directory: string;
  /** The same for the layers below, top first. */
  readonly lowerDirectories: readonly string[];
}

function snapshotPath({ layout }: Operation, chainId: Digest): string {
  return join(layout.snapshots, snapshotName(chainId));
}

/** Returns the place of each layer, base first. */
export function stackOf(op: Operation, layers: readonly Layer[]): StackedLayer[] {
  let below: readonly string[] = [];
  return chainOf(layers).map((chainId, index) => {
    const [directory, lowerDirectories] = [snapshotPath(op, chainId), below];
    below = [directory, ...below];
    return { layer: layers[index]!, chainId, directory, lowerDirectories };
  });
}

/** Unpacks stored layers in order and returns their directories, top first. */
export async function unpackLayers(
  op: Operation,
  layers: readonly Layer[],
  progress: Progress,
): Promise<string[]> {
  const stack = stackOf(op, layers);
  for (const stacked of stack) await unpackLayer(op, stacked, progress);
  return stack.length > 0
    ? stack.map(({ directory }) => directory).reverse()
    : [op.layout.emptyRoot];
}

/** Unpacks a stored layer, unless its snapshot exists. Those of the layers below must exist. */
export async function unpackLayer(
  op: Operation,
  stacked: StackedLayer,
  progress: Progress,
): Promise<void> {
  const { layer, chainId } = stacked;
  await op.lease.add(chainId);
  await op.lease.add(layer.digest);
  await ensureSnapshot(op, chainId, progress.step(layer, "unpacking"), (_, report) =>
    op.slots.unpack.run(() => createSnapshot(op, stacked, report), op.signal),
  );
  progress.finish(layer);
}

/** Returns the directory of a leased snapshot. Calls `create` with it, unless it exists. */
export async function ensureSnapshot(
  op: Operation,
  chainId: Digest,
  onProgress: ByteListener,
  create: (directory: string, report: ByteListener) => Promise<void>,
): Promise<string> {
  const directory = snapshotPath(op, chainId);
  await op.shared.run(`snapshot ${chainId}`, { signal: op.signal, onProgress }, async (report) => {
    if (!(await stat(directory).catch(ignoreMissing))) await create(directory, report);
  });
  return directory;
}

/** Unpacks a layer into a new directory, checks its diff ID and syncs it. */
export function unpackInto(
  op: Operation,
  { layer, lowerDirectories }: StackedLayer,
  directory: string,
  options: Pick<JobOptions, "ready" | "onProgress">,
): Promise<void> {
  const { disk, limits, content, signal } = op;
  const { digest, size, diffId } = layer;
  const blob = { path: content.path(digest), partialPath: content.partialPath(digest), size };
  const args = { disk, limits, blob, diffId, directory, lowerDirectories };
  return op.workers.run("unpack", args, { ...options, signal });
}

async function createSnapshot(
  op: Operation,
  stacked: StackedLayer,
  onProgress: ByteListener,
): Promise<void> {
  const { layer } = stacked;
  try {
    if (!(await op.content.has(layer))) throw new ImageError("not-found", "its blob is missing");
    onProgress(0);
    await withTemporary(op, async (directory) => {
      await unpackInto(op, stacked, directory, { onProgress });
      await publish(directory, stacked.directory);
    });
  } catch (error) {
    op.signal.throwIfAborted();
    throw toImageError(error, `cannot unpack layer ${layer.digest}`);
  }
}
