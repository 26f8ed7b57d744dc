import { hostPlatform } from "../../oci/platform.js";
import { type ByteString, toBytes } from "../../system/bytes.js";
import { encodeHeader, encodePadding } from "../../tar/writer.js";
import { type PlanOptions, planBuild } from "../dockerfile/plan.js";
import { encodeTar, type Listing } from "../files/content.js";
import { Pacer } from "../files/pacer.js";
import { newDirectory, ROOT, type Tree, walk } from "../files/tree.js";
import {
  type Dockerfile,
  type LocalContextOptions,
  openLocalContext,
  openNamedContexts,
  PACKED_DOCKERFILE,
  PACKED_REMOVALS,
  packedPathOf,
  unreadable,
} from "./context.js";

/** Yields the files of a context and of its named contexts, at their paths in an upload. */
export function* entriesOf(
  tree: Tree,
  named: ReadonlyMap<string, Tree>,
): Generator<Listing[number]> {
  yield* walk(tree, "/");
  for (const [name, files] of named) {
    const top = packedPathOf(name);
    yield [top, newDirectory(ROOT, 0)];
    for (const [path, entry] of walk(files, "/")) yield [top + path, entry];
  }
}

function encodeFile(path: ByteString, content: Buffer): Buffer[] {
  const size = content.length;
  const header = {
    type: "file",
    path: path.slice(1),
    mode: 0o644,
    ...ROOT,
    size,
    mtime: 0,
  } as const;
  return [encodeHeader(header), content, encodePadding(size)];
}

/** Encodes an upload. `removed` are paths of the upload that it builds on. */
export async function* pack(
  dockerfile: Dockerfile,
  entries: Iterable<Listing[number]>,
  removed: readonly ByteString[] = [],
): AsyncGenerator<Uint8Array> {
  const path = toBytes(`${PACKED_DOCKERFILE}/${dockerfile.name}`);
  yield Buffer.concat(encodeFile(path, Buffer.from(dockerfile.content)));
  if (removed.length > 0) {
    const list = Buffer.from(`${removed.join("\0")}\0`, "latin1");
    yield Buffer.concat(encodeFile(PACKED_REMOVALS, list));
  }
  try {
    yield* encodeTar(entries, new Pacer(undefined));
  } catch (error) {
    throw unreadable(error);
  }
}

/**
 * Packs a context directory as a tar stream for `buildImage`, without the files that its ignore
 * file excludes. The stream includes the Dockerfile and the named contexts. Symbolic links are
 * packed as links.
 *
 * @throws ImageError `invalid-context` if the directory or the Dockerfile is missing.
 */
export async function packContext(
  options: LocalContextOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const { tree, dockerfile } = await openLocalContext(options);
  return pack(dockerfile, entriesOf(tree, await openNamedContexts(options.contexts)));
}

/**
 * Checks the Dockerfile's syntax and returns the normalised references of the images that it needs.
 * Without `platform`, `FROM --platform` is not checked, because another machine may build.
 */
export async function contextImages(
  options: LocalContextOptions & Partial<Pick<PlanOptions, "target" | "buildArgs" | "platform">>,
): Promise<readonly string[]> {
  const { name, content } = (await openLocalContext(options)).dockerfile;
  const platform = options.platform ?? hostPlatform();
  const anyPlatform = options.platform === undefined;
  return planBuild(content, { ...options, name, platform, anyPlatform }).images;
}
