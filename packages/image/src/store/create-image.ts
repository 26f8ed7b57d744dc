import { createReadStream } from "node:fs";
import type { Image, Layer } from "../api/image.js";
import type { CreateImageOptions, CreateLayerOptions } from "../api/options.js";
import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { describeImage, MAX_CONFIG_BYTES } from "../oci/documents.js";
import { extendConfig } from "../oci/extend-config.js";
import { MediaType } from "../oci/media-types.js";
import { architectureOf } from "../oci/platform.js";
import type { Descriptor, HistoryEntry, ImageConfig, Manifest } from "../oci/types.js";
import { errorCode } from "../system/failures.js";
import { publish } from "../system/files.js";
import { Progress } from "../transfer/progress.js";
import type { CreateLayerArguments } from "../worker/jobs/create-layer.js";
import { checkTag } from "./catalog.js";
import { commitImage, holdImage, type Operation, withTemporary } from "./context.js";
import { chainOf, checkLayers, ensureSnapshot, unpackLayers } from "./snapshots.js";

/** Compresses a tar stream or an upper directory into the store. */
export async function createLayer(
  op: Operation,
  { input, upper }: { input?: AsyncIterable<Uint8Array>; upper?: CreateLayerArguments["upper"] },
  { lease, unpackOn }: CreateLayerOptions,
): Promise<Layer> {
  const { disk, limits, signal } = op;
  const lowerDirectories = unpackOn && (await unpackLayers(op, unpackOn, new Progress(undefined)));
  async function pack(path: string, directory: string): Promise<Layer> {
    const snapshot = lowerDirectories && { directory, lowerDirectories };
    const args = { disk, limits, path, upper, snapshot };
    const layer = await op.workers.run("createLayer", args, { signal, input });
    const chainId = unpackOn && chainOf([...unpackOn, layer]).at(-1);
    for (const digest of chainId ? [layer.digest, chainId] : [layer.digest]) {
      await op.lease.add(digest);
      await lease?.add(digest);
    }
    await op.content.adopt(path, layer.digest);
    if (chainId)
      await ensureSnapshot(
        op,
        chainId,
        () => {},
        (to) => publish(directory, to),
      );
    return layer;
  }
  return op.slots.pack.run(
    () => withTemporary(op, (path) => withTemporary(op, (directory) => pack(path, directory))),
    signal,
  );
}

/** Leases a layer's blob, and throws `not-found` if the store does not have it. */
export async function holdLayer(op: Operation, layer: Layer): Promise<void> {
  await op.lease.add(layer.digest);
  if (await op.content.has(layer)) return;
  throw new ImageError("not-found", `layer ${layer.digest} is not in the store`, {
    hint: "hold a lease from the creation of a layer until its last use",
  });
}

/** Returns the layer, or a copy that unpacks in Docker as it does here. */
function withParents(op: Operation, layer: Layer, below: readonly Layer[]): Promise<Layer> {
  const { disk, limits, signal, content } = op;
  return withTemporary(op, async (path) => {
    const blobs = {
      blob: content.path(layer.digest),
      below: below.map(({ digest }) => content.path(digest)),
    };
    const args = { disk, limits, path, ...blobs };
    const differs = await op.slots.pack
      .run(() => op.workers.run("completeParents", args, { signal }), signal)
      .catch((error: unknown) => {
        // Other programs may read what we cannot, such as sparse files.
        if (errorCode(error) !== "unsupported") throw error;
      });
    return differs ? createLayer(op, { input: createReadStream(path) }, {}) : layer;
  });
}

/** Docker refuses an image whose time is not in RFC 3339's form, and accepts one without a time. */
function timeOf(created: string): string | undefined {
  if (/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(created)) return created;
  if (/^\d{4}-\d\d-\d\d$/.test(created)) return `${created}T00:00:00Z`;
  // The local time zone would change the digest from machine to machine.
  const hasZone = /:\d\d(\.\d+)? ?(Z|GMT|UTC|[+-]\d\d)/.test(created);
  const time = new Date(hasZone ? created : `${created}Z`);
  return Number.isNaN(time.getTime()) ? undefined : time.toISOString();
}

/** An OCI manifest must not mix in Docker's media types. The blobs are the same in both formats. */
function ociDescriptor({ mediaType, digest, size }: Descriptor): Descriptor {
  if (mediaType.endsWith("gzip")) return { mediaType: MediaType.ociLayerGzip, digest, size };
  if (mediaType.endsWith("zstd")) return { mediaType: MediaType.ociLayerZstd, digest, size };
  return { mediaType: MediaType.ociLayer, digest, size };
}

/** Encodes the OCI manifest of a configuration and layers. */
export function encodeManifest(
  config: Pick<Descriptor, "digest" | "size">,
  layers: readonly Descriptor[],
): { manifest: Manifest; bytes: Buffer } {
  const manifest: Manifest = {
    schemaVersion: 2,
    mediaType: MediaType.ociManifest,
    config: { mediaType: MediaType.ociConfig, digest: config.digest, size: config.size },
    layers: layers.map(ociDescriptor),
  };
  return { manifest, bytes: Buffer.from(JSON.stringify(manifest)) };
}

/** Other tools require one history entry for each layer, but a parent need not have a history. */
function completeHistory({ config, layers }: Image): HistoryEntry[] {
  const history = config.history ?? [];
  const missing = layers.length - history.filter((entry) => !entry.empty_layer).length;
  return [...history, ...Array.from({ length: missing }, () => ({}))];
}

/** Implements `ImageStore.createImage`. */
export async function createImage(op: Operation, options: CreateImageOptions): Promise<Image> {
  const { layers: added = [], tags = [], created: given = new Date().toISOString() } = options;
  const created = typeof given === "string" ? timeOf(given) : given;
  for (const tag of tags) checkTag(tag);
  const parent = options.parent === undefined ? undefined : await holdImage(op, options.parent);
  const layers = [...(parent?.layers ?? [])];
  checkLayers(op, [...layers, ...added]);
  for (const layer of added) {
    await holdLayer(op, layer);
    const isKept = options.verbatim || layers.length === 0;
    layers.push(isKept ? layer : await withParents(op, layer, layers));
  }

  const { architecture, os, variant } = options.platform ?? parent?.config ?? op.platform;
  const config: ImageConfig = {
    created,
    author: options.author,
    architecture: architectureOf(architecture),
    os,
    variant,
    config: extendConfig(options.config ?? parent?.config.config ?? {}, options.extendConfig),
    rootfs: { type: "layers", diff_ids: layers.map((layer) => layer.diffId) },
    history: [
      ...(parent ? completeHistory(parent) : []),
      ...(options.history ?? added.map(() => ({ created }))),
    ],
  };
  const configBytes = Buffer.from(JSON.stringify(config));
  if (configBytes.length > MAX_CONFIG_BYTES) {
    throw new ImageError("too-large", "the image configuration exceeds 8 MiB");
  }
  const id = digestOf(configBytes);
  const { manifest, bytes } = encodeManifest({ digest: id, size: configBytes.length }, layers);
  const identity = { digest: digestOf(bytes), mediaType: MediaType.ociManifest, indexDigests: [] };
  const image = describeImage(identity, manifest, configBytes);
  await op.lease.add(id);
  await op.lease.add(image.digest);
  await op.content.writeDocument(id, configBytes);
  await op.content.writeDocument(image.digest, bytes);
  return commitImage(op, image, { tags, lease: options.lease });
}
