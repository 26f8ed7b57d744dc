import { type BigIntStats, closeSync, constants, fstatSync, openSync } from "node:fs";
import { posix } from "node:path";
import type { ChangesOptions } from "../api/options.js";
import { ImageError } from "../errors.js";
import { type ByteString, fsPath, quote, toBytes } from "../system/bytes.js";
import { errorCode } from "../system/failures.js";
import { scanXattrs, type Xattrs } from "../system/syscalls.js";
import type { TarHeader } from "../tar/header.js";
import { headerOf, isWhiteout, listDirectory, MergedDirectory } from "./merged-directory.js";

/** Opens a file of any type without reading it. Node.js has no constant for this flag. */
const O_PATH = 0o10000000;
const MAX_PATH_BYTES = 4095;

/** The part of {@link ChangesOptions} that a worker thread can receive. */
export type UpperOptions = Omit<ChangesOptions, "signal">;

/** A difference between an overlay's upper directory and its lower layers. */
export type UpperEntry =
  | {
      readonly kind: "deleted";
      /** Relative to the root. */
      readonly path: ByteString;
    }
  | {
      readonly kind: "added" | "modified";
      readonly path: ByteString;
      readonly header: TarHeader;
      readonly stats: BigIntStats;
      /** A path that opens this very file. It is valid until the next entry is requested. */
      readonly handle: string;
      /** True for an opaque directory, if the lower layers are unknown. */
      readonly opaque: boolean;
    };

/**
 * Lists an upper directory in byte order, parents first. If the lower layers are given, the content
 * that an opaque directory hides is listed as deleted.
 *
 * A running container can change the directory meanwhile. Every name is therefore opened relative
 * to its parent's descriptor, and a directory that becomes a symbolic link is never followed.
 */
export async function readUpperDirectory(options: UpperOptions): Promise<Iterable<UpperEntry>> {
  const xattrsByPath = await scanXattrs(options.upperDirectory);
  const excluded = new Set(options.exclude?.map((path) => toBytes(posix.resolve("/", path))));
  const lowerRoot = MergedDirectory.root(options.lowerDirectories ?? [])?.directory;
  const knowsLower = options.lowerDirectories !== undefined;

  function* walk(
    directory: string,
    prefix: ByteString,
    lower: MergedDirectory | undefined,
    hidden: boolean,
  ): Generator<UpperEntry> {
    const own = unlessRemoved(() => listDirectory(directory)) ?? [];
    const names = hidden && lower ? [...new Set([...own, ...lower.names()])].sort() : own;
    for (const name of names) {
      const path = prefix + name;
      if (excluded.has(`/${path}`)) continue;
      if (path.length > MAX_PATH_BYTES) {
        throw new ImageError(
          "too-large",
          `the path ${quote(path)} exceeds ${MAX_PATH_BYTES} bytes`,
        );
      }
      const below = lower?.lookup(name);
      const location = `${directory}/${name}`;
      const fd = unlessRemoved(() => openSync(fsPath(location), O_PATH | constants.O_NOFOLLOW));
      if (fd === undefined) {
        if (hidden && below) yield { kind: "deleted", path };
        continue;
      }
      try {
        const stats = fstatSync(fd, { bigint: true });
        // Tar cannot hold a socket, so only the removal of what it replaced is recorded.
        if (isWhiteout(stats) || stats.isSocket()) {
          if (below || (!knowsLower && !stats.isSocket())) yield { kind: "deleted", path };
          continue;
        }
        const described = unlessRemoved(() => headerOf({ path: location, stats }));
        if (described === undefined) continue;
        const xattrs = xattrsByPath.get(path);
        const opaque = checkOverlayXattrs(path, xattrs) && stats.isDirectory();
        const handle = `/proc/self/fd/${fd}`;
        const header = { ...described, path, xattrs };
        const kind = below ? "modified" : "added";
        yield { kind, path, header, stats, handle, opaque: opaque && !knowsLower };
        if (stats.isDirectory())
          yield* walk(handle, `${path}/`, below?.directory, hidden || opaque);
      } finally {
        closeSync(fd);
      }
    }
  }

  return walk(toBytes(options.upperDirectory), "", lowerRoot, false);
}

/** Returns undefined if the file was removed, or if a symbolic link was replaced, while being read. */
function unlessRemoved<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (errorCode(error) === "ENOENT" || errorCode(error) === "EINVAL") return undefined;
    throw error;
  }
}

/** Returns true if the directory is opaque. Refuses entries whose content is in a lower layer. */
function checkOverlayXattrs(path: ByteString, xattrs: Xattrs | undefined): boolean {
  if (xattrs?.has("trusted.overlay.redirect") || xattrs?.has("trusted.overlay.metacopy")) {
    throw new ImageError("unsupported", `${quote(path)} refers to a lower layer for its content`, {
      hint: "mount the overlay with redirect_dir=off,metacopy=off",
    });
  }
  return xattrs?.get("trusted.overlay.opaque") === "y";
}
