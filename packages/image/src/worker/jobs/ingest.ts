import { createHash } from "node:crypto";
import { closeSync, fsyncSync, openSync, truncateSync } from "node:fs";
import type { Digest } from "../../oci/types.js";
import { readChunksSync } from "../../system/files.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard } from "./disk-guard.js";

/** Arguments of {@link ingest}. */
export interface IngestArguments {
  readonly disk: Disk;
  /** The partial download. */
  readonly path: string;
  /** How many of its bytes to keep. */
  readonly offset: number;
  /** The expected final size. */
  readonly size: number;
  readonly algorithm: string;
}

/** Appends the input to a file, syncs it and returns the digest of the whole file. */
export function ingest(args: IngestArguments, context: JobContext): Digest {
  const guard = new DiskGuard(args.disk);
  guard.require(args.size - args.offset);
  const hash = createHash(args.algorithm);
  const fd = openSync(args.path, "a+", 0o600);
  try {
    // By path, because Windows cannot truncate through a descriptor that appends.
    truncateSync(args.path, args.offset);
    for (const chunk of readChunksSync(fd, args.offset)) {
      context.throwIfAborted();
      hash.update(chunk);
    }
    for (const chunk of context.input) {
      hash.update(chunk);
      guard.write(fd, chunk);
    }
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  return `${args.algorithm}:${hash.digest("hex")}`;
}
