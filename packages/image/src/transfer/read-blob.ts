import { setTimeout as sleep } from "node:timers/promises";
import { abortable, messageOf } from "@flotilla/internal";
import type { BlobStream, ImageSource } from "../api/transfer.js";
import { type LinkedController, linkSignals } from "../concurrency/signals.js";
import { ImageError } from "../errors.js";
import type { Descriptor } from "../oci/types.js";
import { mismatch } from "../store/content.js";

const STALL_TIMEOUT_MS = 60_000;
/** The pauses after consecutive attempts that delivered no new byte. */
const RETRY_DELAYS_MS = [100, 400, 1_500];
const MAX_ATTEMPTS = 100;

/** Awaits a call to a source or target. An error that is not an ImageError becomes `unavailable`. */
export async function callRemote<T>(call: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await abortable(call, signal);
  } catch (cause) {
    if (signal.aborted || ImageError.is(cause)) throw cause;
    throw new ImageError("unavailable", messageOf(cause), { cause });
  }
}

/**
 * Yields the chunks of a body, and fails if the source sends nothing for too long. TLS delivers
 * thousands of chunks a second, so they all share one timer and one abort listener.
 */
async function* watch(stream: BlobStream, attempt: LinkedController): AsyncGenerator<Uint8Array> {
  const iterator = stream.body[Symbol.asyncIterator]();
  const { signal } = attempt;
  /** Set while waiting for the source. A slow reader is no stall. */
  let failWait: ((reason: unknown) => void) | undefined;
  const timer = setTimeout(() => {
    if (failWait) attempt.abort(new Error(`no data for ${STALL_TIMEOUT_MS / 1000} s`));
  }, STALL_TIMEOUT_MS);
  signal.addEventListener("abort", () => failWait?.(signal.reason));
  try {
    for (;;) {
      signal.throwIfAborted();
      timer.refresh();
      const { done, value } = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        failWait = reject;
        iterator.next().then(resolve, reject);
      });
      failWait = undefined;
      if (done) return;
      yield value;
    }
  } finally {
    clearTimeout(timer);
    iterator.return?.().catch(() => {});
  }
}

/** Yields exactly the bytes of a blob from `offset` on, and reopens it if the stream breaks. */
export async function* readBlob(
  source: ImageSource,
  blob: Descriptor,
  offset: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let position = offset;
  for (let attempts = 1, stalledAttempts = 0; position < blob.size; attempts++) {
    const start = position;
    const attempt = linkSignals(signal);
    let stream: BlobStream | undefined;
    let failure: unknown;
    let cursor = 0;
    try {
      const options = { offset: start, signal: attempt.signal };
      stream = await callRemote(source.openBlob(blob, options), signal);
      cursor = stream.offset;
      if (cursor > start) throw new Error(`the source skipped to byte ${cursor}`);
      for await (const chunk of watch(stream, attempt)) {
        const fresh = chunk.subarray(position - cursor);
        cursor += chunk.length;
        if (cursor > blob.size) break;
        position += fresh.length;
        if (fresh.length > 0) yield fresh;
      }
    } catch (error) {
      if (stream === undefined || signal.aborted) throw error;
      failure = error;
    } finally {
      attempt[Symbol.dispose]();
      if (failure !== undefined || cursor !== blob.size) attempt.abort();
    }
    if (cursor > blob.size) throw mismatch(`it is larger than the declared ${blob.size} bytes`);
    if (position === blob.size) return;

    stalledAttempts = position > start ? 0 : stalledAttempts + 1;
    if (stalledAttempts > RETRY_DELAYS_MS.length || attempts === MAX_ATTEMPTS) {
      const received = `after ${position} of ${blob.size} bytes`;
      if (failure === undefined) throw mismatch(`it is truncated ${received}`);
      throw new ImageError(
        "unavailable",
        `the transfer failed ${received}: ${messageOf(failure)}`,
        {
          cause: failure,
          hint: "try again; the download will resume",
        },
      );
    }
    if (stalledAttempts > 0)
      await sleep(RETRY_DELAYS_MS[stalledAttempts - 1], undefined, { signal });
  }
}
