import { createHash } from "node:crypto";
import { posix } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { Layer } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { LeaseOptions } from "../api/options.js";
import type { AbortOptions } from "../api/transfer.js";
import { readDecompressed } from "../build/files/archive.js";
import type { Entry } from "../build/files/tree.js";
import { ImageError } from "../errors.js";
import { WHITEOUT_PREFIX } from "../layer/merged-directory.js";
import { DEFAULT_DIRECTORY } from "../layer/tree.js";
import { type ByteString, quote } from "../system/bytes.js";
import { errorCode } from "../system/failures.js";
import type { TarHeader } from "../tar/header.js";
import { TarReader } from "../tar/reader.js";
import { encodeEnd, encodeHeader, encodePadding } from "../tar/writer.js";
import { type AciManifest, MANIFEST_BYTES_MAX, parseAciManifest } from "./manifest.js";

const TAR_BYTES_MAX = 32 * 1024 ** 3;
const ENTRIES_MAX = 1_000_000;
const PATH_BYTES_MAX = 4095;
const NAME_BYTES_MAX = 256 * 1024 * 1024;

/** An ACI whose own files are stored as a layer. */
export interface StoredArchive {
  readonly manifest: AciManifest;
  /** The image ID: `sha512-` and the hash of the uncompressed tar. */
  readonly id: string;
  /** Size of the uncompressed tar. */
  readonly tarBytes: number;
  readonly layer: Layer;
}

function invalid(problem: string): ImageError {
  return new ImageError("invalid-archive", `not a valid ACI: ${problem}`);
}

function normalized(path: ByteString): ByteString {
  if (path.length > PATH_BYTES_MAX) throw invalid(`${quote(path)} is too long a name`);
  return posix.normalize(`./${path}`).replace(/\/$/, "");
}

/** Returns a path relative to `rootfs`, or `.` for that directory itself. */
function inRootfs(path: ByteString): ByteString {
  if (path !== "rootfs" && !path.startsWith("rootfs/")) {
    throw invalid(`${quote(path)} is outside rootfs`);
  }
  if (path.includes(`/${WHITEOUT_PREFIX}`)) {
    throw new ImageError("unsupported", `cannot store ${quote(path)}: layers reserve .wh. names`);
  }
  return path.slice("rootfs/".length) || ".";
}

/** Rewrites an ACI's tar as a layer's. The store checks the entries again when it unpacks them. */
class LayerRewriter {
  manifest: AciManifest | undefined;
  /** The paths written so far, and whether the archive had an entry for them. */
  readonly #written = new Map<ByteString, boolean>();
  #nameBytes = 0;

  async *rewrite(tar: TarReader): AsyncGenerator<Buffer> {
    for (let header = await tar.next(); header; header = await tar.next()) {
      const path = normalized(header.path);
      if (path === "manifest") await this.#readManifest(header, tar);
      if (path === "manifest" || path === ".") continue;
      yield* this.#headers({ ...header, path: inRootfs(path) });
      for (let piece = await tar.read(); piece; piece = await tar.read()) yield piece;
      yield encodePadding(header.size);
    }
    if (this.#written.size === 0) throw invalid("it has no rootfs");
    yield encodeEnd();
  }

  async #readManifest({ type, size }: TarHeader, tar: TarReader): Promise<void> {
    if (this.manifest !== undefined) throw invalid("it has two manifests");
    if (type !== "file" || size > MANIFEST_BYTES_MAX) {
      throw invalid("the manifest must be a regular file of at most 1 MiB");
    }
    const pieces: Buffer[] = [];
    for (let piece = await tar.read(); piece; piece = await tar.read()) {
      pieces.push(Buffer.from(piece));
    }
    this.manifest = parseAciManifest(Buffer.concat(pieces));
  }

  *#headers(header: TarHeader): Generator<Buffer> {
    const { path, type, linkTarget = "" } = header;
    if (this.#written.get(path)) throw invalid(`it has ${quote(`rootfs/${path}`)} twice`);
    if (path === "." && type !== "directory") throw invalid("rootfs is not a directory");
    // An explicit parent replaces a dependency's symbolic link, which must not be followed.
    const missing: ByteString[] = [];
    for (let at = posix.dirname(path); at !== "." && !this.#written.has(at);) {
      missing.push(at);
      this.#note(at, false);
      at = posix.dirname(at);
    }
    for (const parent of missing.reverse()) {
      yield encodeHeader({ ...DEFAULT_DIRECTORY, path: parent });
    }
    this.#note(path, true);
    const target = type === "hardlink" ? inRootfs(normalized(linkTarget)) : linkTarget;
    yield encodeHeader({ ...header, linkTarget: target });
  }

  #note(path: ByteString, isExplicit: boolean): void {
    this.#written.set(path, isExplicit);
    this.#nameBytes += path.length;
    if (this.#written.size > ENTRIES_MAX || this.#nameBytes > NAME_BYTES_MAX) {
      throw new ImageError("too-large", "the ACI exceeds 1,000,000 files or 256 MiB of names");
    }
  }
}

/** Reads an ACI from a spooled file, and stores its `rootfs` as a layer. */
export async function storeArchive(
  store: ImageStore,
  file: Entry,
  options: AbortOptions & LeaseOptions,
): Promise<StoredArchive> {
  const hash = createHash("sha512");
  let tarBytes = 0;
  async function* hashed(): AsyncGenerator<Buffer> {
    for await (const chunk of readDecompressed(file)) {
      options.signal?.throwIfAborted();
      tarBytes += chunk.length;
      if (tarBytes > TAR_BYTES_MAX) throw new ImageError("too-large", "the ACI exceeds 32 GiB");
      hash.update(chunk);
      yield chunk;
    }
  }
  const tar = new TarReader(hashed());
  const rewriter = new LayerRewriter();
  try {
    const layer = await store.createLayer(rewriter.rewrite(tar), options);
    const { manifest } = rewriter;
    if (manifest === undefined) throw invalid("it has no manifest");
    return { manifest, layer, tarBytes, id: `sha512-${hash.digest("hex")}` };
  } catch (error) {
    const isDamaged = ["invalid-layer", "invalid-context"].includes(errorCode(error) ?? "");
    throw isDamaged ? invalid(messageOf(error)) : error;
  } finally {
    await tar.close();
  }
}
