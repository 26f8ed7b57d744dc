import { createHash } from "node:crypto";
import { closeSync, fsyncSync, openSync } from "node:fs";
import type { Change, Layer } from "../../api/image.js";
import type { ImageLimits } from "../../api/options.js";
import { tee } from "../../concurrency/tee.js";
import { ImageError } from "../../errors.js";
import { type Blocks, gzip, rechunk } from "../../layer/compression.js";
import { type LayerTarOptions, layerTar } from "../../layer/diff.js";
import { readUpperDirectory, type UpperOptions } from "../../layer/upper-directory.js";
import { MediaType } from "../../oci/media-types.js";
import { toText } from "../../system/bytes.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard } from "./disk-guard.js";
import { layerTooLarge, type Snapshot, unpackTar } from "./unpack.js";

/** Arguments of {@link createLayer}. */
export interface CreateLayerArguments {
  readonly disk: Disk;
  /** The file to create. The caller removes it if the job fails. */
  readonly path: string;
  readonly limits: ImageLimits;
  /** The directory to pack. Without it, the job's input is the tar. */
  readonly upper?: (UpperOptions & LayerTarOptions) | undefined;
  /** Unpacks the layer while other threads compress it. */
  readonly snapshot?: Snapshot | undefined;
}

/** Writes a gzip layer to a file and syncs it. */
export async function createLayer(args: CreateLayerArguments, context: JobContext): Promise<Layer> {
  const { upper, limits, snapshot } = args;
  const tar = upper ? layerTar(await readUpperDirectory(upper), upper) : context.input;
  const tarHash = createHash("sha256");

  function* hashed(): Generator<Buffer> {
    let total = 0;
    for (const chunk of rechunk(tar)) {
      context.throwIfAborted();
      total += chunk.length;
      if (total > limits.maxLayerBytes) throw layerTooLarge(limits);
      tarHash.update(chunk);
      yield chunk;
    }
  }

  const write = (blocks: Blocks) => writeBlob(blocks, args);
  const blob = await (snapshot === undefined
    ? write(hashed())
    : tee(hashed(), write, (blocks) => unpackTar(blocks, { ...args, ...snapshot }, context)));
  return { mediaType: MediaType.ociLayerGzip, ...blob, diffId: `sha256:${tarHash.digest("hex")}` };
}

async function writeBlob(
  blocks: Blocks,
  { disk, path, limits }: CreateLayerArguments,
): Promise<Pick<Layer, "digest" | "size">> {
  const blobHash = createHash("sha256");
  const guard = new DiskGuard(disk);
  const fd = openSync(path, "wx", 0o600);
  let size = 0;
  try {
    for await (const chunk of gzip(blocks)) {
      size += chunk.length;
      if (size > limits.maxBlobBytes) {
        throw new ImageError("too-large", `the layer exceeds ${limits.maxBlobBytes} bytes`);
      }
      blobHash.update(chunk);
      guard.write(fd, chunk);
    }
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  return { digest: `sha256:${blobHash.digest("hex")}`, size };
}

/** Lists the changes in an upper directory. */
export async function listChanges(upper: UpperOptions, context: JobContext): Promise<Change[]> {
  const changes: Change[] = [];
  for (const { kind, path } of await readUpperDirectory(upper)) {
    context.throwIfAborted();
    changes.push({ kind, path: `/${toText(path)}` });
  }
  return changes;
}
