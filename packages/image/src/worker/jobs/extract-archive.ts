import { createHash } from "node:crypto";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { join, posix } from "node:path";
import { ImageError } from "../../errors.js";
import { decompress, detectCompression } from "../../layer/compression.js";
import type { Digest } from "../../oci/types.js";
import { quote, toText } from "../../system/bytes.js";
import { TarReader } from "../../tar/reader.js";
import type { JobContext } from "../protocol.js";
import { type Disk, DiskGuard } from "./disk-guard.js";

const MAX_ENTRIES = 100_000;
const MAX_NAME_BYTES = 1024;

/** Arguments of {@link extractArchive}. */
export interface ExtractArguments {
  readonly disk: Disk;
  /** The directory to create. The caller removes it. */
  readonly directory: string;
  readonly maxFileBytes: number;
}

/** A file of an image archive, extracted but not synced. */
export interface ArchiveFile {
  readonly path: string;
  readonly digest: Digest;
  readonly size: number;
  readonly compression: ReturnType<typeof detectCompression>;
}

/** Returns the key of an archive path in the result of {@link extractArchive}. */
export function archiveKey(...path: string[]): string {
  return posix.resolve("/", ...path);
}

/** Extracts and hashes the input's files. They get numbers as names, so no entry can choose a path. */
export async function extractArchive(
  args: ExtractArguments,
  context: JobContext,
): Promise<Map<string, ArchiveFile>> {
  mkdirSync(args.directory, 0o700);
  const guard = new DiskGuard(args.disk);
  const tar = new TarReader(decompress(context.input));

  async function extract(path: string, size: number, algorithm: string): Promise<ArchiveFile> {
    const hash = createHash(algorithm);
    const fd = openSync(path, "wx", 0o600);
    let start = Buffer.alloc(0);
    try {
      for (let piece = await tar.read(); piece; piece = await tar.read()) {
        context.throwIfAborted();
        if (start.length < 10) start = Buffer.concat([start, piece.subarray(0, 10)]);
        hash.update(piece);
        guard.write(fd, piece);
      }
    } finally {
      closeSync(fd);
    }
    const digest = `${algorithm}:${hash.digest("hex")}`;
    return { path, digest, size, compression: detectCompression(start) };
  }

  const files = new Map<string, ArchiveFile>();
  const links = new Map<string, string>();
  try {
    for (let count = 0, header = await tar.next(); header; count++, header = await tar.next()) {
      const { type, path, size, linkTarget = "" } = header;
      if (count >= MAX_ENTRIES) {
        throw new ImageError("too-large", `the archive has more than ${MAX_ENTRIES} entries`);
      }
      if (size > args.maxFileBytes) {
        throw new ImageError("too-large", `${quote(path)} exceeds ${args.maxFileBytes} bytes`);
      }
      if (path.length > MAX_NAME_BYTES || linkTarget.length > MAX_NAME_BYTES) continue;
      const key = archiveKey(toText(path));
      if (type === "symlink") links.set(key, archiveKey(key, "..", toText(linkTarget)));
      if (type === "hardlink") links.set(key, archiveKey(toText(linkTarget)));
      if (type !== "file") continue;
      const algorithm = key.startsWith("/blobs/sha512/") ? "sha512" : "sha256";
      files.set(key, await extract(join(args.directory, String(count)), size, algorithm));
    }
  } finally {
    await tar.close();
  }
  // Docker stores a repeated layer as a link to its first copy.
  for (const [key, target] of links) {
    const file = files.get(target);
    if (file) files.set(key, file);
  }
  return files;
}
