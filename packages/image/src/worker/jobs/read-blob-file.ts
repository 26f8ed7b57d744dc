import { closeSync, openSync, readSync } from "node:fs";
import { ignoreMissing } from "../../system/failures.js";
import { CHUNK_BYTES } from "../../system/files.js";
import type { JobContext } from "../protocol.js";

/** How long a reader that has caught up with the download waits before it reads again. */
const POLL_MS = 20;

/** A blob that is stored, or will be when the job is ready. */
export interface BlobFile {
  readonly path: string;
  /** The file that its download appends to, and then renames to `path`. */
  readonly partialPath: string;
  readonly size: number;
}

function openIfPresent(path: string): number | undefined {
  try {
    return openSync(path, "r");
  } catch (error) {
    return ignoreMissing(error);
  }
}

function openBlob({ path, partialPath }: BlobFile, context: JobContext): number {
  for (let timeoutMs = 0; !context.waitUntilReady(timeoutMs); timeoutMs = POLL_MS) {
    const fd = openIfPresent(path) ?? openIfPresent(partialPath);
    if (fd !== undefined) return fd;
  }
  return openSync(path, "r");
}

/**
 * Reads a blob, and follows its download if that is in progress. Those bytes are not verified, and
 * end early if the download starts again in another file. Each chunk is valid until the next is read.
 */
export function* readBlobFile(blob: BlobFile, context: JobContext): Generator<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, blob.size));
  const fd = openBlob(blob, context);
  try {
    let isComplete = false;
    for (let position = 0; position < blob.size;) {
      const length = readSync(fd, buffer, 0, buffer.length, position);
      position += length;
      if (length > 0) yield buffer.subarray(0, length);
      else if (isComplete) return;
      else isComplete = context.waitUntilReady(POLL_MS);
    }
  } finally {
    closeSync(fd);
  }
}
