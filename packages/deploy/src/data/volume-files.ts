import { createHash } from "node:crypto";
import { posix } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import { TarReader } from "@flotilla/image/internal/build-context";
import { callOptions, type DeployContext } from "../context.js";
import { type ListedFile, signatureOf, signatureOfLink } from "./local-listing.js";

/** A command downloads no more than this to compare a volume with local files. */
const READ_BYTES_MAX = 256 * 1024 * 1024;

/** A volume's files, as far as they were read. */
export interface VolumeFiles {
  readonly files: ReadonlyMap<string, ListedFile>;
  /** It is false if the volume is too large or cannot be read, or if the caller had seen enough. */
  readonly isComplete: boolean;
}

/** Lists the files of a volume that may be in use, until `isEnough` returns true for one. */
export async function listVolumeFiles(
  context: Pick<DeployContext, "api" | "signal">,
  volume: string,
  isEnough: (name: string, file: ListedFile) => boolean | Promise<boolean>,
): Promise<VolumeFiles> {
  const files = new Map<string, ListedFile>();
  try {
    const archive = await context.api.volumes.backup(volume, {
      live: true,
      ...callOptions(context),
    });
    using _closing = { [Symbol.dispose]: () => archive.destroy() };
    const reader = new TarReader(archive);
    let bytes = 0;
    for (let header = await reader.next(); header; header = await reader.next()) {
      const { type, size, mtime, mtimeNanoseconds = 0, linkTarget = "" } = header;
      bytes += 512 + size;
      if (bytes > READ_BYTES_MAX) return { files, isComplete: false };
      if (type !== "file" && type !== "symlink") continue;

      const hash = createHash("sha256");
      for (let piece = await reader.read(); piece; piece = await reader.read()) hash.update(piece);
      const signature =
        type === "file"
          ? signatureOf(size, hash.digest("hex"))
          : signatureOfLink(Buffer.from(linkTarget, "latin1"));
      const name = posix.normalize(Buffer.from(header.path, "latin1").toString());
      const file = { signature, mtimeMs: mtime * 1_000 + mtimeNanoseconds / 1e6 };
      files.set(name, file);
      if (await isEnough(name, file)) return { files, isComplete: false };
    }
    return { files, isComplete: true };
  } catch {
    context.signal?.throwIfAborted();
    return { files, isComplete: false };
  }
}

/** Returns when a copy of a volume was created. Its ID starts with the milliseconds, in base 36. */
export function createdAt({ id }: Pick<VolumeInfo, "id">): number {
  return Number.parseInt(id.slice(0, 10), 36);
}
