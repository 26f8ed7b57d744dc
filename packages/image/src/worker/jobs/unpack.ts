import { createHash } from "node:crypto";
import type { ImageLimits } from "../../api/options.js";
import { ImageError } from "../../errors.js";
import { applyLayer } from "../../layer/apply.js";
import { decompress } from "../../layer/compression.js";
import { splitDigest } from "../../oci/digest.js";
import type { Digest } from "../../oci/types.js";
import { toBytes } from "../../system/bytes.js";
import { runSyscalls } from "../../system/syscalls.js";
import { TarReader } from "../../tar/reader.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard, FLUSH_INTERVAL_BYTES } from "./disk-guard.js";
import { type BlobFile, readBlobFile } from "./read-blob-file.js";

/** What an entry counts towards the next flush. However small, it dirties a block and an inode. */
const ENTRY_BYTES = 8 * 1024;

/** The place where a layer is unpacked. */
export interface Snapshot {
  /** The directory to create. The caller removes it if the job fails. */
  readonly directory: string;
  /** The layers below, top first. */
  readonly lowerDirectories: readonly string[];
}

interface UnpackTarArguments extends Snapshot {
  readonly disk: Disk;
  readonly limits: ImageLimits;
}

/** Arguments of {@link unpack}. */
export interface UnpackArguments extends UnpackTarArguments {
  readonly blob: BlobFile;
  readonly diffId: Digest;
}

/** The error for a layer whose uncompressed size exceeds the limit. */
export function layerTooLarge({ maxLayerBytes }: ImageLimits): ImageError {
  return new ImageError("too-large", `the layer exceeds ${maxLayerBytes} bytes when uncompressed`);
}

/** Unpacks a layer blob, checks its diff ID and syncs the result. */
export async function unpack(args: UnpackArguments, context: JobContext): Promise<void> {
  const { algorithm } = splitDigest(args.diffId);
  const hash = createHash(algorithm);
  const chunks = readBlobFile(args.blob, context);

  function* compressed(): Generator<Buffer> {
    let position = 0;
    for (const chunk of chunks) {
      position += chunk.length;
      context.progress(position);
      yield chunk;
    }
  }

  async function* verified(): AsyncGenerator<Buffer> {
    for await (const chunk of decompress(compressed())) {
      hash.update(chunk);
      yield chunk;
    }
    const actual = `${algorithm}:${hash.digest("hex")}`;
    if (actual !== args.diffId) {
      throw new ImageError(
        "digest-mismatch",
        `the uncompressed layer has digest ${actual}, but the image expects ${args.diffId}`,
      );
    }
  }

  await unpackTar(verified(), args, context).finally(() => chunks.return(undefined));
}

/** Unpacks an uncompressed layer and syncs the result. */
export async function unpackTar(
  chunks: AsyncIterable<Buffer>,
  args: UnpackTarArguments,
  context: JobContext,
): Promise<void> {
  const guard = new DiskGuard(args.disk);
  let total = 0;
  let unflushed = 0;
  let flush: Promise<unknown> = Promise.resolve();

  function count(bytes: number): void {
    context.throwIfAborted();
    total += bytes;
    unflushed += bytes;
    if (total > args.limits.maxLayerBytes) throw layerTooLarge(args.limits);
    guard.count(bytes);
  }

  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      count(chunk.length);
      yield chunk;
      if (unflushed < FLUSH_INTERVAL_BYTES) continue;
      // The disk writes one part while the next is unpacked.
      unflushed = 0;
      await flush;
      flush = runSyscalls([["syncfs", toBytes(args.disk.directory)]]);
      flush.catch(() => {});
    }
    await flush;
  }

  const tar = new TarReader(counted());
  try {
    await applyLayer(tar, {
      ...args,
      waitForLower: () => context.waitUntilReady(),
      maxEntries: args.limits.maxLayerEntries,
      onEntry() {
        unflushed += ENTRY_BYTES;
      },
      onCopy: count,
    });
  } finally {
    await tar.close();
    await flush.catch(() => {});
  }
}
