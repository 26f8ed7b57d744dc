import { pipeline, Readable } from "node:stream";
import { markPromiseAsHandled, promisify } from "node:util";
import {
  constants,
  crc32,
  createGunzip,
  createGzip,
  createZstdDecompress,
  deflateRaw,
} from "node:zlib";
import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";
import { errorCode } from "../system/failures.js";
import { CHUNK_BYTES } from "../system/files.js";

/** The compression formats of layers and archives. */
export type Compression = "none" | "gzip" | "zstd";

/** The output of {@link rechunk}. */
export type Blocks = Iterable<Buffer> | AsyncIterable<Buffer>;

/** Faster than the default of 6, for slightly larger layers. Changing it changes all digests. */
const GZIP_LEVEL = 4;
/** Larger layers are compressed in parallel. Changing it changes the digests of those in between. */
const SERIAL_BLOCKS_MAX = 16;
/** Leaves one of libuv's four threads to file operations. */
const BLOCKS_AT_ONCE = 3;
const WINDOW_BYTES = 32 * 1024;
const GZIP_HEADER = Buffer.from("1f8b0800000000000003", "hex");

/** Detects the format from the first bytes. Media types are often wrong, so they are not used. */
export function detectCompression(start: Buffer): Compression | "bzip2" | "xz" {
  const magic = start.toString("hex", 0, 10);
  if (magic.startsWith("1f8b08")) return "gzip";
  if (/^(28b52ffd|5.2a4d18)/.test(magic)) return "zstd";
  if (/^425a683.314159265359/.test(magic)) return "bzip2";
  return magic.startsWith("fd377a585a00") ? "xz" : "none";
}

/** Copies chunks into new buffers of `CHUNK_BYTES` each. Only the last one is shorter. */
export function* rechunk(chunks: Iterable<Buffer>): Generator<Buffer> {
  let block = Buffer.allocUnsafe(CHUNK_BYTES);
  let filled = 0;
  for (const chunk of chunks) {
    for (let offset = 0; offset < chunk.length;) {
      const copied = chunk.copy(block, filled, offset);
      offset += copied;
      filled += copied;
      if (filled < CHUNK_BYTES) continue;
      yield block;
      block = Buffer.allocUnsafe(CHUNK_BYTES);
      filled = 0;
    }
  }
  if (filled > 0) yield block.subarray(0, filled);
}

/** Compresses the blocks of {@link rechunk}, so the output does not depend on the original chunks. */
export async function* gzip(blocks: Blocks): AsyncGenerator<Buffer> {
  const first: Buffer[] = [];
  const rest = (async function* () {
    yield* blocks;
  })();
  for (let next = await rest.next(); !next.done; next = await rest.next()) {
    if (first.push(next.value) > SERIAL_BLOCKS_MAX) return yield* gzipInParallel(first, rest);
  }
  const compressor = createGzip({ level: GZIP_LEVEL, chunkSize: CHUNK_BYTES });
  yield* pipeline(Readable.from(first), compressor, () => {});
}

/** As pigz does, joins blocks that are deflated on several threads into one ordinary gzip member. */
async function* gzipInParallel(...sources: Blocks[]): AsyncGenerator<Buffer> {
  const options = {
    level: GZIP_LEVEL,
    chunkSize: CHUNK_BYTES,
    finishFlush: constants.Z_SYNC_FLUSH,
  };
  const pending: Promise<Buffer>[] = [];
  let [checksum, size] = [0, 0];
  let dictionary: Buffer | undefined;
  yield GZIP_HEADER;
  for (const source of sources) {
    for await (const block of source) {
      const deflated = promisify(deflateRaw)(block, {
        ...options,
        ...(dictionary && { dictionary }),
      });
      markPromiseAsHandled(deflated);
      dictionary = block.subarray(-WINDOW_BYTES);
      checksum = crc32(block, checksum);
      size += block.length;
      if (pending.push(deflated) >= BLOCKS_AT_ONCE) yield await pending.shift()!;
    }
  }
  for (const deflated of pending) yield await deflated;
  // An empty final block, then the checksum and the size.
  const end = Buffer.from([3, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
  end.writeUInt32LE(checksum, 2);
  end.writeUInt32LE(size % 2 ** 32, 6);
  yield end;
}

function damaged(format: string, detail: string): ImageError {
  return new ImageError("invalid-layer", `the ${format} data is damaged or truncated (${detail})`);
}

const DECOMPRESSORS = { gzip: createGunzip, zstd: createZstdDecompress } as const;

/** Decompresses only as fast as the caller reads, so the caller's size limit also bounds the work. */
async function* inflate(format: "gzip" | "zstd", chunks: Iterable<Buffer>): AsyncGenerator<Buffer> {
  const inflater = DECOMPRESSORS[format]({ chunkSize: 2 * CHUNK_BYTES });
  let fedBytes = 0;
  // Each write is awaited, because the source reuses its buffer.
  async function feed(): Promise<void> {
    for (const chunk of chunks) {
      fedBytes += chunk.length;
      await new Promise((resolve) => inflater.write(chunk, resolve));
      if (inflater.destroyed) return;
    }
    inflater.end();
  }
  feed().catch((error: Error) => inflater.destroy(error));
  try {
    for await (const output of inflater as AsyncIterable<Buffer<ArrayBuffer>>) {
      yield output;
      // zlib fills one buffer after another. Only its last slice reaches the end of the buffer.
      const { buffer, byteOffset, length } = output;
      if (buffer.byteLength === 2 * CHUNK_BYTES && byteOffset + length === buffer.byteLength) {
        // This frees it now. The garbage collector would let tens of megabytes pile up first.
        buffer.transfer(0);
      }
    }
  } catch (error) {
    throw /^(Z|ZSTD)_/.test(errorCode(error) ?? "") ? damaged(format, messageOf(error)) : error;
  }
  // Node stops silently at bytes that start no frame, although they may be a damaged one.
  if (format === "zstd" && inflater.bytesWritten < fedBytes) {
    throw damaged(format, `no frame starts at byte ${inflater.bytesWritten}`);
  }
}

/**
 * Decompresses gzip or zstd, and passes other data through. The first chunk must hold at least
 * ten bytes, unless it is the only one. Each output chunk is valid until the next is requested.
 */
export async function* decompress(chunks: Iterable<Buffer>): AsyncGenerator<Buffer> {
  const iterator = chunks[Symbol.iterator]();
  const first = iterator.next();
  if (first.done) return;
  function* all(): Generator<Buffer> {
    for (let next = first; !next.done; next = iterator.next()) yield next.value;
  }
  const format = detectCompression(first.value);
  if (format === "bzip2" || format === "xz") {
    throw new ImageError("unsupported", `${format} compression is not supported`, {
      hint: "use gzip, zstd or no compression",
    });
  }
  yield* format === "none" ? all() : inflate(format, all());
}
