import { randomBytes } from "node:crypto";
import {
  chmodSync,
  closeSync,
  createReadStream,
  lchownSync,
  lstatSync,
  lutimesSync,
  openSync,
  renameSync,
  type Stats,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, posix, resolve } from "node:path";
import { ImageError } from "../errors.js";
import { type ByteString, fsPath, quote, toBytes } from "../system/bytes.js";
import { IS_WINDOWS, permissionsOf, withSlashes } from "../system/windows.js";
import type { TarHeader } from "./header.js";
import { TarReader } from "./reader.js";

/** Options of {@link unpackPath}. */
export interface UnpackPathOptions {
  /** Keeps numeric owners, and the setuid and setgid bits of files. It needs root. */
  readonly owners?: boolean;
  /** Paths relative to the destination that are not extracted, with all that is below them. */
  readonly omit?: readonly string[];
  /** Returns true for an entry whose local path is to be left as it is. */
  readonly keeps?: (
    path: string,
    entry: {
      readonly size: number;
      readonly mtime: number;
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
    },
  ) => boolean;
  /**
   * The archive is a later state of the destination. A file or link whose content is the same is not
   * replaced, and only gets the owner and mode that differ. So does the destination itself.
   */
  readonly updates?: boolean;
}

/** The size of the writes to a large file. */
const WRITE_BYTES = 512 * 1024;

// The calls for each entry are synchronous. Through the thread pool, small files cost five times as much.
const statIfExists = (path: ByteString): Stats | undefined =>
  lstatSync(fsPath(path), { throwIfNoEntry: false });

/** Appends a relative path. Unlike `posix.join`, it keeps the two slashes that start a Windows share. */
function below(top: ByteString, inner: ByteString): ByteString {
  const rest = posix.resolve("/", inner);
  return rest === "/" ? top : top.replace(/\/$/, "") + rest;
}

function refuse(path: ByteString, reason: string): never {
  throw new ImageError("invalid-layer", `cannot write ${quote(path)}: ${reason}`);
}

/**
 * Extracts an untrusted archive with one top entry as cp(1) would copy it: into `destination` if that
 * is a directory, and otherwise under that name. Nothing is written through a symbolic link, which an
 * earlier archive may have left; only a destination that ends with a slash is followed. Files are
 * replaced atomically. Pipes and devices are left out.
 */
export async function unpackPath(
  archive: AsyncIterable<Buffer>,
  destination: string,
  { owners = false, omit = [], keeps, updates = false }: UnpackPathOptions = {},
): Promise<void> {
  const wantsDirectory = /\/\.?$/.test(withSlashes(destination));
  const given = wantsDirectory ? await fs.realpath(destination).catch(() => undefined) : undefined;
  const top = toBytes(withSlashes(given ?? resolve(destination)));
  const existing = statIfExists(top);
  if (existing?.isSymbolicLink()) {
    refuse(top, "it is a symbolic link; name its target, or end a directory's name with a slash");
  }
  const isInside = existing?.isDirectory() === true;
  if (!(await fs.stat(fsPath(dirname(top))).catch(() => undefined))?.isDirectory()) {
    refuse(top, "its directory does not exist");
  }
  const place = (path: ByteString): ByteString => {
    const names = path.split("/").filter((name) => name !== "");
    if (names.includes("..")) refuse(path, "it leads out of the destination");
    if (IS_WINDOWS && /[\\:]/.test(path)) refuse(path, "Windows allows no \\ or : in a name");
    return below(top, names.slice(isInside ? 0 : 1).join("/"));
  };
  // Only these are known to be no links. No entry can replace a directory.
  const directories = new Map<ByteString, TarHeader | undefined>(
    isInside ? [[top, undefined]] : [],
  );
  const omitted = omit.map((inner) => `${below(top, toBytes(inner))}/`);
  const files = new Set<ByteString>();
  const reader = new TarReader(archive);
  try {
    for (let entry = await reader.next(); entry; entry = await reader.next()) {
      const to = place(entry.path);
      if (omitted.some((one) => `${to}/`.startsWith(one))) continue;
      if (to === top && isInside && !(updates && entry.type === "directory")) continue;
      if (to !== top && !directories.has(dirname(to))) refuse(to, "its parent is not a directory");
      const isKept = keeps?.(Buffer.from(to, "latin1").toString(), entry) === true;
      if (isKept && entry.type !== "directory") {
        files.add(to);
        continue;
      }
      const old = statIfExists(to);
      if (entry.type === "directory") {
        if (old && !old.isDirectory()) refuse(to, "it exists and is not a directory");
        if (!old) await fs.mkdir(fsPath(to), 0o700);
        directories.set(to, isKept && old ? undefined : entry);
      } else if (old?.isDirectory()) refuse(to, "it is a directory");
      else if (to === top && wantsDirectory) refuse(to, "no such directory");
      else if (entry.type === "hardlink") {
        const original = place(entry.linkTarget ?? "");
        if (!files.has(original) || !statIfExists(original)?.isFile()) {
          refuse(to, "it is a link to a file outside the archive");
        }
        await replace(to, (partial) => fs.link(fsPath(original), fsPath(partial)));
      } else if (entry.type === "file" || entry.type === "symlink") {
        const header = entry;
        if (updates && old) await update(to, old, header, reader, owners);
        else await replace(to, (partial) => create(partial, header, reader, owners));
        files.add(to);
      }
    }
  } finally {
    await reader.close();
  }
  for (const [path, entry] of [...directories].reverse()) {
    if (entry === undefined) continue;
    // Only its owner may set the attributes of a directory, even if they stay the same.
    const old = updates ? statIfExists(path) : undefined;
    if (!old || differs(old, entry, owners)) setAttributes(path, entry, owners);
  }
}

function differs(old: Stats, { type, uid, gid, mode }: TarHeader, owners: boolean): boolean {
  if (owners && (old.uid !== uid || old.gid !== gid)) return true;
  return type !== "symlink" && permissionsOf(old.mode) !== mode;
}

/** Replaces a file or link if its content differs. Equal sizes and times do not rule that out. */
async function update(
  to: ByteString,
  old: Stats,
  entry: TarHeader,
  reader: TarReader,
  owners: boolean,
): Promise<void> {
  const isAlike =
    entry.type === "symlink"
      ? old.isSymbolicLink() && (await fs.readlink(fsPath(to), "latin1")) === entry.linkTarget
      : old.isFile() && old.size === entry.size && Math.floor(old.mtimeMs / 1_000) === entry.mtime;
  if (!isAlike) return replace(to, (partial) => create(partial, entry, reader, owners));
  const difference = entry.type === "file" ? await firstDifference(to, reader) : undefined;
  if (difference === undefined) {
    return differs(old, entry, owners) ? setAttributes(to, entry, owners) : undefined;
  }
  await replace(to, async (partial) => {
    const { offset, piece } = difference;
    const file = await fs.open(fsPath(partial), "wx", 0o600);
    try {
      // The archive's earlier bytes have been read, but the old file has the same.
      if (offset > 0) await fs.writeFile(file, createReadStream(fsPath(to), { end: offset - 1 }));
      await file.writeFile(piece);
      await writeRest(file.fd, reader, entry.size);
    } finally {
      await file.close();
    }
    setAttributes(partial, entry, owners);
  });
}

/** Reads an entry up to the first piece that a local file does not have at the same offset. */
async function firstDifference(
  path: ByteString,
  reader: TarReader,
): Promise<{ readonly offset: number; readonly piece: Buffer } | undefined> {
  const file = await fs.open(fsPath(path), "r");
  try {
    let offset = 0;
    for (let piece = await reader.read(); piece; piece = await reader.read()) {
      const local = Buffer.allocUnsafe(piece.length);
      const { bytesRead } = await file.read(local, 0, local.length, offset);
      if (!piece.equals(local.subarray(0, bytesRead))) return { offset, piece };
      offset += piece.length;
    }
    return undefined;
  } finally {
    await file.close();
  }
}

/** Collects the pieces in one buffer, because a TLS connection delivers only 16 KiB at a time. */
async function writeRest(fd: number, reader: TarReader, size: number): Promise<void> {
  const buffer = Buffer.allocUnsafe(Math.min(size, WRITE_BYTES));
  let filled = 0;
  for (let piece = await reader.read(); piece; piece = await reader.read()) {
    for (let copied = 0; copied < piece.length;) {
      const length = piece.copy(buffer, filled, copied);
      copied += length;
      filled += length;
      if (filled < buffer.length) continue;
      writeFileSync(fd, buffer);
      filled = 0;
    }
  }
  if (filled > 0) writeFileSync(fd, buffer.subarray(0, filled));
}

async function replace(
  to: ByteString,
  make: (partial: ByteString) => Promise<void>,
): Promise<void> {
  const partial = `${dirname(to)}/.flotilla-cp-${randomBytes(6).toString("hex")}`;
  try {
    await make(partial);
    renameSync(fsPath(partial), fsPath(to));
  } finally {
    // The rename of a hard link onto another name of its file leaves both.
    if (statIfExists(partial)) unlinkSync(fsPath(partial));
  }
}

async function create(
  path: ByteString,
  entry: TarHeader,
  reader: TarReader,
  owners: boolean,
): Promise<void> {
  if (entry.type === "symlink") await fs.symlink(fsPath(entry.linkTarget ?? ""), fsPath(path));
  else {
    const fd = openSync(fsPath(path), "wx", 0o600);
    try {
      await writeRest(fd, reader, entry.size);
    } finally {
      closeSync(fd);
    }
  }
  setAttributes(path, entry, owners);
}

function setAttributes(path: ByteString, entry: TarHeader, owners: boolean): void {
  const { type, uid, gid, mode, mtime } = entry;
  if (owners) lchownSync(fsPath(path), uid, gid);
  if (type !== "symlink") {
    chmodSync(fsPath(path), owners || type === "directory" ? mode : mode & 0o777);
  }
  lutimesSync(fsPath(path), new Date(), new Date(mtime * 1_000));
}
