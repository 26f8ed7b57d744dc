import { abortable } from "../../concurrency/signals.js";
import { ImageError } from "../../errors.js";
import { detectCompression } from "../../layer/compression.js";
import { toText } from "../../system/bytes.js";
import { readArchive, readDecompressed } from "../files/archive.js";
import type { Pacer } from "../files/pacer.js";
import type { Spool } from "../files/spool.js";
import { ROOT, type Tree } from "../files/tree.js";
import type { BuildOptions } from "../types.js";
import {
  type BuildContext,
  contextOf,
  PACKED_DOCKERFILE,
  readText,
  withoutOwners,
} from "./context.js";

/** Enough to detect the compression format. */
const START_BYTES = 16;

/** Lets an abort end the wait for a stalled upload. */
async function* untilAborted(
  stream: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const iterator = stream[Symbol.asyncIterator]();
  try {
    for (;;) {
      const next = await abortable(iterator.next(), signal);
      if (next.done) return;
      yield next.value;
    }
  } finally {
    // A stalled iterator would not answer this call either.
    iterator.return?.().catch(() => {});
  }
}

async function* plainTar(stream: AsyncIterable<Uint8Array>, spool: Spool): AsyncGenerator<Buffer> {
  const iterator = stream[Symbol.asyncIterator]();
  try {
    let start = Buffer.alloc(0);
    while (start.length < START_BYTES) {
      const next = await iterator.next();
      if (next.done) break;
      start = Buffer.concat([start, next.value]);
    }
    async function* all(): AsyncGenerator<Buffer> {
      yield start;
      for (let next = await iterator.next(); !next.done; next = await iterator.next()) {
        yield Buffer.from(next.value.buffer, next.value.byteOffset, next.value.length);
      }
    }
    if (detectCompression(start) === "none") return yield* all();
    const content = await spool.add(all());
    yield* readDecompressed({ type: "file", mode: 0, ...ROOT, mtime: 0, ...content });
  } finally {
    await iterator.return?.();
  }
}

/** Reads an uploaded context. Its paths and links stay in memory, so they cannot reach the host. */
export async function receiveContext(
  upload: AsyncIterable<Uint8Array>,
  { dockerfile, signal }: Pick<BuildOptions, "dockerfile" | "signal">,
  spool: Spool,
  pacer: Pacer,
): Promise<BuildContext> {
  const stream = signal ? untilAborted(upload, signal) : upload;
  let files: Tree;
  try {
    files = await readArchive(plainTar(stream, spool), spool, pacer);
  } catch (cause) {
    if (!ImageError.is(cause)) throw cause;
    const isLimit = cause.code === "too-large" || cause.code === "no-space";
    const message = `cannot read the build context: ${cause.message}`;
    throw new ImageError(isLimit ? cause.code : "invalid-context", message, {
      cause,
      hint: cause.hint,
    });
  }
  const [name] = files.list(PACKED_DOCKERFILE).map(toText);
  if (name === undefined || dockerfile !== undefined) return contextOf(files, dockerfile);
  // The packer has applied the ignore file, which may be one outside the context.
  const content = readText(files, `${PACKED_DOCKERFILE}/${name}`) ?? "";
  return { tree: withoutOwners(files), dockerfile: { name, content } };
}
