import { lstatSync, readdirSync, readlinkSync, type Stats } from "node:fs";
import { realpath } from "node:fs/promises";
import { encodeTar, type Listing } from "../build/files/content.js";
import { relativePath } from "../build/files/glob.js";
import { Pacer } from "../build/files/pacer.js";
import { type ByteString, fsPath, toBytes } from "../system/bytes.js";
import { errorCode } from "../system/failures.js";
import { permissionsOf } from "../system/windows.js";
import type { TarHeader } from "./header.js";
import { isOmitted, parseOmitted } from "./omitted-paths.js";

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

type Entries = Generator<Listing[number]>;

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

  function* childrenOf(from: ByteString, to: ByteString, found: ByteString[]): Entries {
    const wanted = created
      .filter((one) => one.startsWith(`${from}/`))
      .flatMap((one) => one.slice(from.length + 1).split("/", 1)[0] || []);
    for (const child of [...new Set([...found, ...wanted])].sort()) {
      if (omitted.length > 0 && isOmitted(omitted, root, `${from}/${child}`)) continue;
      yield* entriesOf(`${from}/${child}`, `${to}/${child}`);
    }
  }

  // Synchronous calls cost a tenth of those through the thread pool. `encodeTar` shares the thread.
  function* entriesOf(from: ByteString, to: ByteString): Entries {
    const isCreated = created.some((one) => `${one}/`.startsWith(`${from}/`));
    const stats = statsOf(from, isCreated);
    const { mode, uid, gid, mtime } = attributesOf(stats, options);
    if (stats === undefined || stats.isDirectory()) {
      yield [to, { type: "directory", mode, uid, gid, mtime, size: 0 }];
      const isEmpty = stats === undefined || skipped.has(from);
      yield* childrenOf(from, to, isEmpty ? [] : readdirSync(fsPath(from), "latin1"));
    } else if (stats.isSymbolicLink()) {
      const linkTarget = readlinkSync(fsPath(from), "latin1");
      yield [to, { type: "symlink", mode, uid, gid, mtime, size: 0, linkTarget }];
    } else if (stats.isFile()) {
      const size = skipped.has(from) ? 0 : stats.size;
      // With an identity, a file that is saved meanwhile is packed with its new size.
      const hostIdentity = String(stats.ino);
      yield [to, { type: "file", mode, uid, gid, mtime, size, hostPath: from, hostIdentity }];
    }
  }

  yield* encodeTar(entriesOf(root, `/${toBytes(name)}`), new Pacer(undefined));
}

function statsOf(path: ByteString, mayBeMissing: boolean): Stats | undefined {
  try {
    return lstatSync(fsPath(path));
  } catch (error) {
    if (mayBeMissing && errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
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
