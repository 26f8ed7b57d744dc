import { createReadStream } from "node:fs";
import { messageOf } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import type { Image, Layer } from "../api/image.js";
import type { LoadOptions } from "../api/options.js";
import { Semaphore } from "../concurrency/semaphore.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import { ImageError } from "../errors.js";
import type { Digest } from "../oci/types.js";
import { checkTag } from "../store/catalog.js";
import { mismatch } from "../store/content.js";
import { type Operation, withTemporary } from "../store/context.js";
import { errorCode, toImageError } from "../system/failures.js";
import { CHUNK_BYTES } from "../system/files.js";
import { importImage } from "../transfer/import.js";
import { type Resolution, resolveImage } from "../transfer/resolve.js";
import { ArchiveContents, invalidArchive } from "./contents.js";

const MAX_IMAGES = 1_000;

async function* readInputFile(path: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    if (errorCode(error) === "ENOENT") throw new ImageError("not-found", `no such file: ${path}`);
    throw toImageError(error, `cannot read ${path}`);
  }
}

async function extract(
  { workers, slots, disk, limits, signal }: Operation,
  input: AsyncIterable<Uint8Array>,
  directory: string,
): Promise<ArchiveContents> {
  const args = { disk, directory, maxFileBytes: limits.maxBlobBytes };
  try {
    const run = () => workers.run("extractArchive", args, { signal, input });
    return new ArchiveContents(await slots.pack.run(run, signal));
  } catch (error) {
    if (errorCode(error) !== "invalid-layer") throw error;
    throw invalidArchive(`cannot read the image archive: ${messageOf(error)}`);
  }
}

/** Resolves the archive's images. Those for other platforms are skipped, unless all are. */
async function resolveAll(
  op: Operation,
  archive: ArchiveContents,
  options: LoadOptions,
): Promise<[Resolution, string[]][]> {
  const { mapTag = (name) => name } = options;
  const listed = await archive.images();
  if (listed.length > MAX_IMAGES) {
    throw new ImageError("too-large", `the archive lists more than ${MAX_IMAGES} images`);
  }
  const found = new Map<Digest, [Resolution, string[]]>();
  let skipped: unknown;
  for (const { root, names } of listed) {
    try {
      const resolution = await resolveImage(op, archive, root, options);
      const tags = names.flatMap((name) => mapTag(name) ?? []);
      for (const tag of tags) checkTag(tag);
      const { digest } = resolution.image;
      found.set(digest, [resolution, [...(found.get(digest)?.[1] ?? []), ...tags]]);
    } catch (error) {
      // A named image must not be dropped silently.
      if (errorCode(error) !== "wrong-platform" || names.length > 0) throw error;
      skipped = error;
    }
  }
  if (found.size === 0) throw skipped ?? invalidArchive("the archive contains no image");
  return [...found.values()];
}

function adoptLayer(
  op: Operation,
  archive: ArchiveContents,
  layer: Layer,
  onProgress: ByteListener,
): Promise<void> {
  const sharing = { signal: op.signal, onProgress };
  return op.shared.run(`blob ${layer.digest}`, sharing, async (report) => {
    if (await op.content.has(layer)) return;
    const { path, size } = archive.blob(layer.digest);
    if (size !== layer.size) {
      throw mismatch(`layer ${layer.digest} has ${size} bytes, not ${layer.size}`);
    }
    await syncPath(path);
    await op.content.adopt(path, layer.digest);
    report(size);
  });
}

/** Implements `ImageStore.load`. Tags move only after all of the archive's images are stored. */
export function load(
  op: Operation,
  input: string | AsyncIterable<Uint8Array>,
  options: LoadOptions,
): Promise<Image[]> {
  return withTemporary(op, async (directory) => {
    const stream = typeof input === "string" ? readInputFile(input) : input;
    const archive = await extract(op, stream, directory);
    const images = await resolveAll(op, archive, options);
    const turns = new Semaphore(1);
    for (const [resolution] of images) {
      await importImage(op, resolution, {
        ...options,
        tags: [],
        // One sync at a time leaves the other threads of the process's I/O pool free.
        fetchLayer: (group, layer, onProgress) =>
          turns.run(() => adoptLayer(group, archive, layer, onProgress), group.signal),
      });
    }
    const { catalog } = op;
    return op.mutex.run(async () => {
      for (const [{ image }, tags] of images) {
        for (const tag of tags) await catalog.tags.set(tag, image.digest);
      }
      return images.map(([{ image }]) => catalog.withTags(catalog.require(image.digest)));
    });
  });
}
