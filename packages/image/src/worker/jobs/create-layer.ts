import { createHash } from "node:crypto";
import { closeSync, fsyncSync, openSync } from "node:fs";
import type { Change, Layer } from "../../api/image.js";
import type { ImageLimits } from "../../api/options.js";
import { ImageError } from "../../errors.js";
import { gzip } from "../../layer/compression.js";
import { type LayerTarOptions, layerTar } from "../../layer/diff.js";
import { readUpperDirectory, type UpperOptions } from "../../layer/upper-directory.js";
import { MediaType } from "../../oci/media-types.js";
import { toText } from "../../system/bytes.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard } from "./disk-guard.js";
import { layerTooLarge } from "./unpack.js";

/** Arguments of {@link createLayer}. */
export interface CreateLayerArguments {
  readonly disk: Disk;
  /** The file to create. The caller removes it if the job fails. */
  readonly path: string;
  readonly limits: ImageLimits;
  /** The directory to pack. Without it, the job's input is the tar. */
  readonly upper?: (UpperOptions & LayerTarOptions) | undefined;
}

/** Writes a gzip layer to a file and syncs it. */
export async function createLayer(args: CreateLayerArguments, context: JobContext): Promise<Layer> {
  const { upper, limits } = args;
  const tar = upper ? layerTar(await readUpperDirectory(upper), upper) : context.input;
  const tarHash = createHash("sha256");
  const blobHash = createHash("sha256");

  function* hashed(): Generator<Buffer> {
    let total = 0;
    for (const chunk of tar) {
      context.throwIfAborted();
      total += chunk.length;
      if (total > limits.maxLayerBytes) throw layerTooLarge(limits);
      tarHash.update(chunk);
      yield chunk;
    }
  }

  const guard = new DiskGuard(args.disk);
  const fd = openSync(args.path, "wx", 0o600);
  let size = 0;
  try {
    for await (const chunk of gzip(hashed())) {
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
  return {
    mediaType: MediaType.ociLayerGzip,
    digest: `sha256:${blobHash.digest("hex")}`,
    size,
    diffId: `sha256:${tarHash.digest("hex")}`,
  };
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
