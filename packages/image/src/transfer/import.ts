import type { Image, Layer } from "../api/image.js";
import type { PullOptions } from "../api/options.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import { runAll } from "../concurrency/signals.js";
import { commitImage, type Operation } from "../store/context.js";
import { contentOf, discard } from "../store/garbage.js";
import { checkLayers } from "../store/snapshots.js";
import { toImageError } from "../system/failures.js";
import { hasHelper } from "../system/syscalls.js";
import { Progress } from "./progress.js";
import type { Resolution } from "./resolve.js";
import { type Arrival, unpackOnArrival } from "./unpack-on-arrival.js";

/** After these failures a retry cannot use what was fetched, or the space is needed more. */
const DISCARDING_CODES = new Set(["no-space", "invalid-layer", "too-large", "unsupported"]);

/** Options of {@link importImage}. */
export interface ImportOptions extends Pick<PullOptions, "unpack" | "onProgress" | "lease"> {
  readonly tags: readonly string[];
  /** Puts a layer's blob into the store, unless it is there. It is called for all layers at once. */
  fetchLayer(op: Operation, layer: Layer, onProgress: ByteListener): Promise<void>;
}

function startFetch(
  op: Operation,
  layer: Layer,
  progress: Progress,
  options: ImportOptions,
): Arrival {
  const report = progress.step(layer, "downloading");
  const { promise: started, resolve: markStarted } = Promise.withResolvers<void>();
  const stored = options.fetchLayer(op, layer, (bytes) => {
    markStarted();
    report(bytes);
  });
  stored.then(markStarted, markStarted);
  return { started, stored };
}

/** Stores a resolved image. The image and its tags appear only when everything else is on disk. */
export async function importImage(
  outer: Operation,
  { image, documents }: Resolution,
  options: ImportOptions,
): Promise<Image> {
  const { layers } = image;
  const { unpack = hasHelper() } = options;
  // Without root, unpacking works only with capabilities or for files that the user owns.
  const isOptional = options.unpack === undefined && process.geteuid?.() !== 0;
  checkLayers(outer, layers);
  const op = { ...outer, lease: outer.leases.create() };
  const progress = new Progress(options.onProgress);
  try {
    for (const digest of contentOf(image)) await op.lease.add(digest);
    for (const layer of layers) progress.announce(layer);
    await runAll(op.signal, (signal) => {
      const group = { ...op, signal };
      const arrivals = layers.map((layer) => startFetch(group, layer, progress, options));
      const downloads = arrivals.map(({ stored }) => stored);
      if (!unpack) return downloads.map((one, i) => one.then(() => progress.finish(layers[i]!)));
      const unpacking = unpackOnArrival(group, layers, arrivals, progress).catch(async (error) => {
        if (!isOptional || toImageError(error).code !== "io") throw error;
        await Promise.all(downloads);
        for (const layer of layers) progress.finish(layer);
      });
      return [...downloads, unpacking];
    });
    for (const [digest, bytes] of documents) await op.content.writeDocument(digest, bytes);
    await outer.lease.add(image.digest);
    return await commitImage(op, image, options);
  } catch (error) {
    op.lease.release();
    if (!op.signal.aborted && DISCARDING_CODES.has(toImageError(error).code)) {
      await discard(op, contentOf(image)).catch(() => {});
    }
    throw error;
  } finally {
    op.lease.release();
  }
}
