import { join } from "node:path";
import { abortable } from "@flotilla/internal";
import { ImageError } from "../../errors.js";
import { detectCompression } from "../../layer/compression.js";
import { type ByteString, toText } from "../../system/bytes.js";
import { quote } from "../dockerfile/errors.js";
import { isDirectoryContext } from "../dockerfile/plan.js";
import { readArchive, readDecompressed } from "../files/archive.js";
import { type Listing, readSmall } from "../files/content.js";
import { Spool } from "../files/spool.js";
import { Changes, newDirectory, ROOT, type Tree } from "../files/tree.js";
import type { Session } from "../session.js";
import type { BuildOptions } from "../types.js";
import {
  type BuildContext,
  contextOf,
  PACKED_DOCKERFILE,
  PACKED_REMOVALS,
  packedPathOf,
  readText,
  withoutOwners,
} from "./context.js";
import { keep, openKept } from "./kept.js";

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

const REMOVALS_BYTES_MAX = 256 * 1024 * 1024;

/** Applies an upload of changes to the context that it builds on. */
function withChanges(base: Listing, changes: Changes): Changes {
  const removals = changes.get(PACKED_REMOVALS);
  const text = removals && readSmall(removals, "the list of removed files", REMOVALS_BYTES_MAX);
  const removed = new Set(text?.toString("latin1").split("\0"));
  const files = new Changes();
  const parent = newDirectory(ROOT, 0);
  for (const [path, entry] of base) if (!removed.has(path)) files.put(path, entry, parent);
  for (const [path, entry] of changes.entries()) files.put(path, entry, parent);
  return files;
}

/** Each upload brings these files itself. */
function isPerUpload(path: ByteString): boolean {
  return (
    path.startsWith("/.") &&
    (path === PACKED_REMOVALS || `${path}/`.startsWith(`${PACKED_DOCKERFILE}/`))
  );
}

/** Reads an uploaded context. Its paths and links stay in memory, so they cannot reach the host. */
export async function receiveContext(
  upload: AsyncIterable<Uint8Array>,
  { options, scratch, pacer }: Pick<Session, "options" | "scratch" | "pacer">,
): Promise<BuildContext & { readonly named: ReadonlyMap<string, Tree> }> {
  const { dockerfile, contexts, signal, contextCache: { base, keep: id } = {} } = options;
  const kept = base === undefined ? undefined : openKept(options, base, scratch);
  const stream = signal ? untilAborted(upload, signal) : upload;
  // This spool may outlast the build, so it is not the one that gets downloads.
  const spool = new Spool(join(scratch, "upload"), pacer);
  let files: Changes;
  try {
    files = await readArchive(plainTar(stream, spool), spool, pacer);
    if (kept !== undefined) files = withChanges(kept, files);
  } catch (cause) {
    if (!ImageError.is(cause)) throw cause;
    const isLimit = cause.code === "too-large" || cause.code === "no-space";
    const message = `cannot read the build context: ${cause.message}`;
    throw new ImageError(isLimit ? cause.code : "invalid-context", message, {
      cause,
      hint: cause.hint,
    });
  } finally {
    spool.close();
  }
  if (id !== undefined) {
    const lasting = files.entries().filter(([path]) => !isPerUpload(path));
    keep(options, { id, base }, lasting, scratch);
  }
  const [name] = files.list(PACKED_DOCKERFILE).map(toText);
  const named = namedContextsIn(files, contexts);
  if (name === undefined || dockerfile !== undefined)
    return { ...contextOf(files, dockerfile), named };
  // The packer has applied the ignore file, which may be one outside the context.
  const content = readText(files, `${PACKED_DOCKERFILE}/${name}`) ?? "";
  return { tree: withoutOwners(files), dockerfile: { name, content }, named };
}
