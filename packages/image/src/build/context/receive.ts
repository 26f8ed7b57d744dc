import { abortable } from "../../concurrency/signals.js";
import { ImageError } from "../../errors.js";
import { detectCompression } from "../../layer/compression.js";
import { toText } from "../../system/bytes.js";
import { quote } from "../dockerfile/errors.js";
import { isDirectoryContext } from "../dockerfile/plan.js";
import { readArchive, readDecompressed } from "../files/archive.js";
import type { Pacer } from "../files/pacer.js";
import type { Spool } from "../files/spool.js";
import { ROOT, type Tree } from "../files/tree.js";
import type { BuildOptions } from "../types.js";
import {
  type BuildContext,
  contextOf,
  PACKED_DOCKERFILE,
  packedPathOf,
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

function namedContextsIn(files: Tree, contexts: BuildOptions["contexts"] = {}): Map<string, Tree> {
  const trees = new Map<string, Tree>();
  for (const [name, value] of Object.entries(contexts)) {
    if (!isDirectoryContext(name, value)) continue;
    const inside = (path: string) => packedPathOf(name) + (path === "/" ? "" : path);
    if (files.get(inside("/"))?.type !== "directory") {
      throw new ImageError("invalid-context", `the upload lacks the build context ${quote(name)}`, {
        hint: "give the main context as a directory, not as an archive",
      });
    }
    const tree: Tree = {
      get: (path) => files.get(inside(path)),
      list: (path) => files.list(inside(path)),
    };
    trees.set(name, withoutOwners(tree));
  }
  return trees;
}

/** Reads an uploaded context. Its paths and links stay in memory, so they cannot reach the host. */
export async function receiveContext(
  upload: AsyncIterable<Uint8Array>,
  { dockerfile, contexts, signal }: Pick<BuildOptions, "dockerfile" | "contexts" | "signal">,
  spool: Spool,
  pacer: Pacer,
): Promise<BuildContext & { readonly named: ReadonlyMap<string, Tree> }> {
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
  const named = namedContextsIn(files, contexts);
  if (name === undefined || dockerfile !== undefined)
    return { ...contextOf(files, dockerfile), named };
  // The packer has applied the ignore file, which may be one outside the context.
  const content = readText(files, `${PACKED_DOCKERFILE}/${name}`) ?? "";
  return { tree: withoutOwners(files), dockerfile: { name, content }, named };
}
