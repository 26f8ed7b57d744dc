import { closeSync, openSync } from "node:fs";
import type { ImageLimits } from "../../api/options.js";
import { ImageError } from "../../errors.js";
import { decompress } from "../../layer/compression.js";
import { namesOf, Outline } from "../../layer/outline.js";
import { quote } from "../../system/bytes.js";
import { readChunksSync } from "../../system/files.js";
import type { TarHeader } from "../../tar/header.js";
import { TarReader } from "../../tar/reader.js";
import { encodeEnd, encodeHeader, encodePadding } from "../../tar/writer.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard } from "./disk-guard.js";
import { layerTooLarge } from "./unpack.js";

/** Arguments of {@link completeParents}. */
export interface CompleteParentsArguments {
  readonly disk: Disk;
  readonly limits: ImageLimits;
  /** The path of the layer's blob. */
  readonly blob: string;
  /** The paths of the blobs below it, base first. */
  readonly below: readonly string[];
  /** The uncompressed tar to create. The caller removes it. */
  readonly path: string;
}

type Entries = AsyncIterable<[TarHeader, TarReader]>;

/**
 * A layer may leave out the parent directories of its entries. We then keep those of the layers below,
 * but Docker replaces each with a directory of root, even if it is a symbolic link. This job writes the
 * layer again with its parents listed and resolved. It returns false if that makes no difference.
 */
export async function completeParents(
  args: CompleteParentsArguments,
  context: JobContext,
): Promise<boolean> {
  const read = (blob: string): Entries => entriesOf(blob, args.limits, context);
  if (await listsParents(read(args.blob))) return false;
  const outline = new Outline();
  for (const blob of args.below) {
    outline.beginLayer();
    for await (const [header] of read(blob)) outline.add(header);
  }
  const guard = new DiskGuard(args.disk);
  const fd = openSync(args.path, "wx", 0o600);
  try {
    return await rewrite(read(args.blob), outline, (bytes) => guard.write(fd, bytes));
  } finally {
    closeSync(fd);
  }
}

async function* entriesOf(blob: string, limits: ImageLimits, context: JobContext): Entries {
  const fd = openSync(blob, "r");
  async function* bounded(): AsyncGenerator<Buffer> {
    let total = 0;
    for await (const chunk of decompress(readChunksSync(fd))) {
      context.throwIfAborted();
      total += chunk.length;
      if (total > limits.maxLayerBytes) throw layerTooLarge(limits);
      yield chunk;
    }
  }
  const tar = new TarReader(bounded());
  try {
    for (let header = await tar.next(); header; header = await tar.next()) yield [header, tar];
  } finally {
    await tar.close().finally(() => closeSync(fd));
  }
}

async function listsParents(entries: Entries): Promise<boolean> {
  const listed = new Set([""]);
  for await (const [{ path, type }] of entries) {
    const names = namesOf(path);
    if (!listed.has(names.slice(0, -1).join("/"))) return false;
    if (type === "directory") listed.add(names.join("/"));
  }
  return true;
}

async function rewrite(
  entries: Entries,
  outline: Outline,
  write: (bytes: Uint8Array) => void,
): Promise<boolean> {
  const listed = new Set<string>();
  let differs = false;
  outline.beginLayer();
  for await (const [header, tar] of entries) {
    if (namesOf(header.path)[0] === "..") {
      throw new ImageError("invalid-layer", `entry ${quote(header.path)} is outside the root`);
    }
    const names = outline.resolve(header.path);
    differs ||= names.join("/") !== namesOf(header.path).join("/");
    for (let depth = 1; depth < names.length; depth++) {
      const path = names.slice(0, depth).join("/");
      const parent = listed.has(path) ? undefined : outline.get(names.slice(0, depth));
      if (parent?.type !== "directory") continue;
      listed.add(path);
      differs ||= !isLikeImplied(parent);
      write(encodeHeader({ ...parent, path }));
    }
    const path = names.join("/") || ".";
    const { type, linkTarget = "" } = header;
    const target = type === "hardlink" ? outline.resolve(linkTarget).join("/") : linkTarget;
    write(encodeHeader({ ...header, path, linkTarget: target }));
    for (let piece = await tar.read(); piece; piece = await tar.read()) write(piece);
    write(encodePadding(header.size));
    if (type === "directory") listed.add(path);
    outline.add(header);
  }
  write(encodeEnd());
  return differs;
}

/** True if a directory equals one that Docker creates for a parent that is not listed. */
function isLikeImplied({ uid, gid, mode, xattrs }: TarHeader): boolean {
  return uid === 0 && gid === 0 && mode === 0o755 && xattrs === undefined;
}
