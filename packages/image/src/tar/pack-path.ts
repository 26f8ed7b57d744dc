import { createReadStream, type Stats } from "node:fs";
import { lstat, readdir, readlink, realpath } from "node:fs/promises";
import { ImageError } from "../errors.js";
import { type ByteString, fsPath, quote, toBytes } from "../system/bytes.js";
import type { TarHeader } from "./header.js";
import { encodeEnd, encodeHeader, encodePadding } from "./writer.js";

/** Options of {@link packPath}. */
export interface PackPathOptions {
  /** The name of the path itself in the archive. Default: `.`. */
  readonly name?: string;
  /** Paths relative to the packed directory whose content is left out. */
  readonly skip?: readonly string[];
  /** Makes the archive depend only on content: root owns everything, all can read it, times are fixed. */
  readonly reproducible?: boolean;
  /** If false, a path that is itself a symbolic link is packed as that link. Default: true. */
  readonly follow?: boolean;
}

/** Some programs take a time of 0 for a missing file. */
const FIXED_MTIME = 946_684_800;

/**
 * Packs a local file or directory as a tar stream, in byte order of names. Symbolic links inside a
 * directory are packed as links. Sockets, pipes and devices are left out.
 */
export async function* packPath(
  path: string,
  { name = ".", skip = [], reproducible = false, follow = true }: PackPathOptions = {},
): AsyncGenerator<Uint8Array> {
  const root = toBytes(follow ? await realpath(path) : path);
  const skipped = new Set(skip.map((inner) => `${root}/${toBytes(inner)}`));
  async function* pack(from: ByteString, to: ByteString): AsyncGenerator<Uint8Array> {
    const stats = await lstat(fsPath(from));
    const header = { ...attributesOf(stats, reproducible), path: to, size: 0 };
    if (stats.isSymbolicLink()) {
      const linkTarget = await readlink(fsPath(from), "latin1");
      yield encodeHeader({ ...header, type: "symlink", linkTarget });
    } else if (stats.isFile()) {
      const size = skipped.has(from) ? 0 : stats.size;
      yield encodeHeader({ ...header, type: "file", size });
      if (size > 0) yield* contentOf(from, size);
    } else if (stats.isDirectory()) {
      yield encodeHeader({ ...header, type: "directory" });
      const names = skipped.has(from) ? [] : await readdir(fsPath(from), "latin1");
      for (const child of names.sort()) yield* pack(`${from}/${child}`, `${to}/${child}`);
    }
  }
  yield* pack(root, toBytes(name));
  yield encodeEnd();
}

function attributesOf(
  stats: Stats,
  reproducible: boolean,
): Pick<TarHeader, "mode" | "uid" | "gid" | "mtime"> {
  const { mode, uid, gid, mtimeMs } = stats;
  if (!reproducible) return { mode: mode & 0o7777, uid, gid, mtime: Math.floor(mtimeMs / 1_000) };
  const isExecutable = stats.isDirectory() || (mode & 0o111) !== 0;
  return { mode: isExecutable ? 0o755 : 0o644, uid: 0, gid: 0, mtime: FIXED_MTIME };
}

async function* contentOf(path: ByteString, size: number): AsyncGenerator<Uint8Array> {
  let done = 0;
  for await (const chunk of createReadStream(fsPath(path), { end: size - 1 })) {
    done += chunk.length;
    yield chunk;
  }
  if (done !== size) {
    throw new ImageError("invalid-context", `${quote(path)} changed while it was being read`);
  }
  yield encodePadding(size);
}
