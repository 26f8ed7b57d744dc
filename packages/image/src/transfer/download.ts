import { rm, stat } from "node:fs/promises";
import type { ImageSource } from "../api/transfer.js";
import type { ByteListener } from "../concurrency/shared-work.js";
import { linkSignals } from "../concurrency/signals.js";
import { splitDigest } from "../oci/digest.js";
import type { Descriptor } from "../oci/types.js";
import { mismatch } from "../store/content.js";
import type { Operation } from "../store/context.js";
import { errorCode, ignoreMissing, toImageError } from "../system/failures.js";
import { readBlob } from "./read-blob.js";

/** Downloads a leased blob into the store, unless it is there. Resumes a partial download. */
export function download(
  op: Operation,
  source: ImageSource,
  blob: Descriptor,
  onProgress: ByteListener,
): Promise<void> {
  const { signal } = op;
  return op.shared.run(`blob ${blob.digest}`, { signal, onProgress }, async (report) => {
    try {
      if (await op.content.has(blob)) return;
      await op.slots.download.run(() => fetchVerified(op, source, blob, report), signal);
    } catch (error) {
      signal.throwIfAborted();
      if (errorCode(error) === "digest-mismatch") {
        await rm(op.content.partialPath(blob.digest), { force: true });
      }
      throw toImageError(error, `cannot download layer ${blob.digest}`);
    }
  });
}

async function fetchVerified(
  op: Operation,
  source: ImageSource,
  blob: Descriptor,
  report: ByteListener,
): Promise<void> {
  const { digest, size } = blob;
  const path = op.content.partialPath(digest);

  async function fetchFrom(offset: number): Promise<string> {
    using reading = linkSignals(op.signal);
    async function* input(): AsyncGenerator<Uint8Array> {
      let position = offset;
      report(position);
      for await (const chunk of readBlob(source, blob, offset, reading.signal)) {
        position += chunk.length;
        report(position);
        yield chunk;
      }
    }
    try {
      const args = { disk: op.disk, path, offset, size, algorithm: splitDigest(digest).algorithm };
      return await op.workers.run("ingest", args, { signal: op.signal, input: input() });
    } catch (error) {
      reading.abort();
      throw error;
    }
  }

  const partialSize = (await stat(path).catch(ignoreMissing))?.size ?? 0;
  const offset = partialSize <= size ? partialSize : 0;
  let actual = await fetchFrom(offset);
  // The kept part may be what is wrong: it can come from another source, or predate a power failure.
  if (actual !== digest && offset > 0) actual = await fetchFrom(0);
  if (actual !== digest) throw mismatch(`its content has the digest ${actual}`);
  await op.content.adopt(path, digest);
}
