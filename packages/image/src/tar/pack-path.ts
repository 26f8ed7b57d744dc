import type { Stats } from "node:fs";
import { lstat, open, readdir, readlink, realpath } from "node:fs/promises";
import { relativePath } from "../build/files/glob.js";
import { ImageError } from "../errors.js";
import { type ByteString, fsPath, quote, toBytes } from "../system/bytes.js";
import { permissionsOf } from "../system/windows.js";
import type { TarHeader } from "./header.js";
import { isOmitted, parseOmitted } from "./omitted-paths.js";
import { encodeEnd, encodeHeader, encodePadding } from "./writer.js";

/** Options of {@link packPath}. */
export interface PackPathOptions {
  /** The name of the path itself in the archive. Default: `.`. */
  readonly name?: string;
  /** Paths relative to the packed directory whose content is left out. */
  readonly skip?: readonly string[];
  /**
   * Paths that get no entry at all, as the patterns of a `.dockerignore` file in the packed directory:
   * `.env*`, `.git/`, `!.env.example`. A pattern also matches the path with exactly its text.
   */
  readonly omit?: readonly string[];
  /** Makes the archive depend only on content: root owns everything, all can read it, times are fixed. */
  readonly reproducible?: boolean;
  /** If false, a path that is itself a symbolic link is packed as that link. Default: true. */
  readonly follow?: boolean;
  /** Keeps owners and modes, but gives every entry the same time. */
  readonly fixedTimes?: boolean;
  /** Gives every user the owner's access, and makes root the owner. */
  readonly openToAll?: boolean;
  /** Relative paths that are packed as empty directories if they are missing. `""` is the path itself. */
  readonly create?: readonly string[];
}

/** The attributes of a directory that is created. */
const CREATED = { mode: 0o755, uid: 0, gid: 0 };

/** Some programs take a time of 0 for a missing file. */
const FIXED_MTIME = 946_684_800;
const READ_BYTES = 1024 * 1024;

/**
 * Packs a local file or directory as a tar stream, in byte order of names. Symbolic links inside a
 * directory are packed as links. Sockets, pipes and devices are left out.
 */
export async function* packPath(
  path: string,
  options: PackPathOptions = {},
): AsyncGenerator<Uint8Array> {
  const { name = ".", skip = [], omit = [], create = [], follow = true } = options;
  const ifCreated = (error: NodeJS.ErrnoException): undefined => {
    if (error.code !== "ENOENT" || create.length === 0) throw error;
  };
  const root = toBytes((follow && (await realpath(path).catch(ifCreated))) || path);
  const skipped = new Set(skip.map((inner) => `${root}/${toBytes(relativePath(inner))}`));
  const omitted = parseOmitted(path, omit);
  const created = create.map((inner) => `${root}/${toBytes(inner)}`);
  async function* packChildren(
    from: ByteString,
    to: ByteString,
    found: ByteString[],
  ): AsyncGenerator<Uint8Array> {
    const wanted = created
      .filter((one) => one.startsWith(`${from}/`))
      .flatMap((one) => one.slice(from.length + 1).split("/", 1)[0] || []);
    for (const child of [...new Set([...found, ...wanted])].sort()) {
      if (omitted.length > 0 && (await isOmitted(omitted, root, `${from}/${child}`))) continue;
      yield* pack(`${from}/${child}`, `${to}/${child}`);
    }
  }
  async function* pack(from: ByteString, to: ByteString): AsyncGenerator<Uint8Array> {
    const stats = await lstat(fsPath(from)).catch((error: NodeJS.ErrnoException) => {
      if (!created.some((one) => `${one}/`.startsWith(`${from}/`))) throw error;
      return ifCreated(error);
    });
    const header = { ...attributesOf(stats, options), path: to, size: 0 };
    if (stats === undefined) {
      yield encodeHeader({ ...header, type: "directory" });
      yield* packChildren(from, to, []);
    } else if (stats.isSymbolicLink()) {
      const linkTarget = await readlink(fsPath(from), "latin1");
      yield encodeHeader({ ...header, type: "symlink", linkTarget });
    } else if (stats.isFile()) {
      if (stats.size > 0 && !skipped.has(from)) yield* packFile(from, { ...header, type: "file" });
      else yield encodeHeader({ ...header, type: "file" });
    } else if (stats.isDirectory()) {
      yield encodeHeader({ ...header, type: "directory" });
      const names = skipped.has(from) ? [] : await readdir(fsPath(from), "latin1");
      yield* packChildren(from, to, names);
    }
  }
  yield* pack(root, toBytes(name));
  yield encodeEnd();
}

function attributesOf(
  stats: Stats | undefined,
  { reproducible, fixedTimes, openToAll }: PackPathOptions,
): Pick<TarHeader, "mode" | "uid" | "gid" | "mtime"> {
  const { uid, gid, mode: given } = stats ?? CREATED;
  const mode = permissionsOf(given);
  if (reproducible) {
    const isExecutable = stats?.isDirectory() || (mode & 0o111) !== 0;
    return { mode: isExecutable ? 0o755 : 0o644, uid: 0, gid: 0, mtime: FIXED_MTIME };
  }
  const mtime = stats && !fixedTimes ? Math.floor(stats.mtimeMs / 1_000) : FIXED_MTIME;
  if (openToAll) return { mode: ((mode >> 6) & 0o7) * 0o111, uid: 0, gid: 0, mtime };
  return { mode, uid, gid, mtime };
}

/** Takes the size from the open file, because a file that is saved meanwhile may have another. */
async function* packFile(path: ByteString, header: TarHeader): AsyncGenerator<Uint8Array> {
  const file = await open(fsPath(path), "r");
  try {
    const { size } = await file.stat();
    yield encodeHeader({ ...header, size });
    for (let done = 0; done < size;) {
      const buffer = Buffer.allocUnsafe(Math.min(READ_BYTES, size - done));
      const { bytesRead } = await file.read(buffer, 0, buffer.length, done);
      if (bytesRead === 0) {
        throw new ImageError("invalid-context", `${quote(path)} changed while it was being read`);
      }
      done += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    yield encodePadding(size);
  } finally {
    await file.close();
  }
}
