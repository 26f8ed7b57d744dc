import { closeSync, openSync } from "node:fs";
import { posix } from "node:path";
import type { IdShift } from "../api/image.js";
import { ImageError } from "../errors.js";
import { type ByteString, quote } from "../system/bytes.js";
import { CHUNK_BYTES, readChunksSync } from "../system/files.js";
import type { Xattrs } from "../system/syscalls.js";
import type { TarHeader } from "../tar/header.js";
import { encodeEnd, encodeHeader, encodePadding } from "../tar/writer.js";
import { isHostXattr } from "./finish.js";
import { OPAQUE_MARKER, WHITEOUT_PREFIX } from "./merged-directory.js";
import type { UpperEntry } from "./upper-directory.js";

/** How to normalize the entries of a layer. */
export interface LayerTarOptions {
  readonly unshift?: IdShift | undefined;
  readonly maxMtimeSeconds?: number | undefined;
}

function marker(path: ByteString): Buffer {
  return encodeHeader({ type: "file", path, mode: 0, uid: 0, gid: 0, size: 0, mtime: 0 });
}

function unshifted(id: number, shift: IdShift | undefined): number {
  return shift && id >= shift.hostId && id < shift.hostId + shift.size ? id - shift.hostId : id;
}

function portableXattrs(xattrs: Xattrs | undefined): Xattrs {
  const kept = new Map([...(xattrs ?? [])].filter(([name]) => !isHostXattr(name)));
  // Version 3 capabilities name the root user of one user namespace. Version 2 works in any.
  const capability = kept.get("security.capability");
  if (capability?.length === 24 && capability[3] === "\x03") {
    kept.set("security.capability", `${capability.slice(0, 3)}\x02${capability.slice(4, 20)}`);
  }
  return kept;
}

/** Yields exactly `size` bytes, even if a running container has resized the file since. */
function* fileContent(handle: string, size: number): Generator<Buffer> {
  const fd = openSync(handle, "r");
  let missing = size;
  try {
    for (const chunk of readChunksSync(fd, size)) {
      missing -= chunk.length;
      yield chunk;
    }
  } finally {
    closeSync(fd);
  }
  for (; missing > 0; missing -= CHUNK_BYTES) yield Buffer.alloc(Math.min(missing, CHUNK_BYTES));
  yield encodePadding(size);
}

/** Encodes changes as a layer. It holds no user names, access times or fractions of seconds. */
export function* layerTar(
  entries: Iterable<UpperEntry>,
  { unshift, maxMtimeSeconds = Infinity }: LayerTarOptions,
): Generator<Buffer> {
  const firstLinks = new Map<bigint, ByteString>();
  for (const entry of entries) {
    const { path } = entry;
    const name = posix.basename(path);
    if (name.startsWith(WHITEOUT_PREFIX)) {
      throw new ImageError("unsupported", `a layer cannot hold the file ${quote(`/${path}`)}`, {
        hint: `names that start with ${WHITEOUT_PREFIX} mark deletions; rename the file`,
      });
    }
    if (entry.kind === "deleted") {
      yield marker(path.slice(0, -name.length) + WHITEOUT_PREFIX + name);
      continue;
    }
    const header: TarHeader = {
      ...entry.header,
      uid: unshifted(entry.header.uid, unshift),
      gid: unshifted(entry.header.gid, unshift),
      mtime: Math.min(entry.header.mtime, Math.floor(maxMtimeSeconds)),
      xattrs: portableXattrs(entry.header.xattrs),
    };
    if (header.type !== "directory" && entry.stats.nlink > 1n) {
      const linkTarget = firstLinks.get(entry.stats.ino);
      if (linkTarget !== undefined) {
        yield encodeHeader({ ...header, type: "hardlink", size: 0, linkTarget });
        continue;
      }
      firstLinks.set(entry.stats.ino, path);
    }
    yield encodeHeader(header);
    if (header.size > 0) yield* fileContent(entry.handle, header.size);
    if (entry.opaque) yield marker(`${path}/${OPAQUE_MARKER}`);
  }
  yield encodeEnd();
}
