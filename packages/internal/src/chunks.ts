import { on } from "node:events";
import type { Readable, Writable } from "node:stream";
import { isMarkedAsUntransferable } from "node:worker_threads";

/** Smaller buffers are left to the garbage collector. */
const SMALL_BYTES = 8_192;

/**
 * Frees the memory behind a chunk, if the chunk is its last part. Nothing may use that memory any
 * more, least of all a pending write.
 *
 * Node allocates each chunk that it receives. In a fast stream that causes a full garbage collection
 * every few megabytes, which costs more than the transfer.
 */
export function freeChunk({ buffer, byteOffset, byteLength }: Uint8Array): void {
  if (buffer.byteLength <= SMALL_BYTES || byteOffset + byteLength < buffer.byteLength) return;
  // Node marks the pools that its buffers share. A pool is about as large as a socket's chunk.
  if (isMarkedAsUntransferable(buffer)) return;
  (buffer as ArrayBuffer).transfer(0);
}

/** Passes chunks on, and frees each when the next one is requested. */
export async function* freeingChunks<Chunk extends Uint8Array>(
  chunks: AsyncIterable<Chunk>,
): AsyncGenerator<Chunk> {
  for await (const chunk of chunks) {
    yield chunk;
    freeChunk(chunk);
  }
}

/**
 * Yields a stream's chunks as they arrived. Its own iterator joins those that wait, which copies
 * them. Throws if the stream closes before its end. Stopping early leaves the stream open.
 */
export async function* chunksOf(stream: Readable): AsyncGenerator<Buffer> {
  if (!stream.destroyed && !stream.readableEnded) {
    const events = on(stream.resume(), "data", { close: ["end", "close"], highWaterMark: 2 });
    for await (const [chunk] of events) yield chunk;
  }
  if (!stream.readableEnded) throw stream.errored ?? new Error("the stream closed before its end");
}

/** Writes a chunk, and resolves once the stream is done with its memory. Rejects if that fails. */
export function writeChunk(stream: Writable, chunk: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    // An HTTP message does not call back for a write to a connection that is closing.
    const onClose = (): void => reject(new Error("the stream was closed"));
    stream.once("close", onClose).write(chunk, (error) => {
      stream.off("close", onClose);
      if (error) reject(error);
      else resolve();
    });
  });
}
