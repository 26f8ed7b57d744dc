import { readFile } from "node:fs/promises";
import * as v from "valibot";
import type { ImageSource } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { MAX_CONFIG_BYTES, parseIndex, parseJson, validate } from "../oci/documents.js";
import { MediaType } from "../oci/media-types.js";
import type { Descriptor, Digest } from "../oci/types.js";
import { mismatch } from "../store/content.js";
import { encodeManifest } from "../store/create-image.js";
import { isImageEntry } from "../transfer/resolve.js";
import { type ArchiveFile, archiveKey } from "../worker/jobs/extract-archive.js";
import { IMAGE_NAME, REF_NAME } from "./names.js";

const dockerManifestSchema = v.array(
  v.object({
    Config: v.string(),
    RepoTags: v.optional(v.array(v.string()), []),
    Layers: v.optional(v.array(v.string()), []),
  }),
);

/** An image that an archive lists. */
export interface ArchiveImage {
  readonly root: Descriptor;
  readonly names: readonly string[];
}

/** The error for input that is not an image archive. */
export function invalidArchive(problem: string): ImageError {
  return new ImageError("invalid-archive", problem, {
    hint: "use a complete archive from `flotilla image save`, `docker save` or `podman save`",
  });
}

function readDocument(file: ArchiveFile): Promise<Buffer> {
  if (file.size <= MAX_CONFIG_BYTES) return readFile(file.path);
  throw new ImageError("too-large", "a JSON file in the archive exceeds 8 MiB");
}

/** An extracted OCI layout archive or Docker archive. */
export class ArchiveContents implements ImageSource {
  readonly #files: ReadonlyMap<string, ArchiveFile>;
  readonly #byDigest: ReadonlyMap<Digest, ArchiveFile>;
  /** A Docker archive has no manifests, so they are generated. */
  readonly #generated = new Map<Digest, Buffer>();

  constructor(files: ReadonlyMap<string, ArchiveFile>) {
    this.#files = files;
    this.#byDigest = new Map([...files.values()].map((file) => [file.digest, file]));
  }

  /** Lists the images. If the archive has both formats, the OCI one is used: it keeps digests. */
  async images(): Promise<ArchiveImage[]> {
    const index = this.#files.get("/index.json");
    if (index) return ociImages(await readDocument(index));
    const manifest = this.#files.get("/manifest.json");
    if (manifest) return this.#dockerImages(await readDocument(manifest));
    throw invalidArchive("the archive has neither index.json nor manifest.json");
  }

  /** Returns the file that has this digest. */
  blob(digest: Digest): ArchiveFile {
    const file = this.#byDigest.get(digest);
    if (file) return file;
    const name = `blobs/${digest.replace(":", "/")}`;
    const other = this.#files.get(archiveKey(name));
    if (other) throw mismatch(`${name} in the archive has the digest ${other.digest}`);
    throw invalidArchive(`the archive lacks ${name}`);
  }

  async getManifest(digest: string): ReturnType<ImageSource["getManifest"]> {
    return { bytes: this.#generated.get(digest) ?? (await readDocument(this.blob(digest))) };
  }

  async openBlob({ digest }: Descriptor): ReturnType<ImageSource["openBlob"]> {
    const bytes = await readDocument(this.blob(digest));
    async function* body(): AsyncGenerator<Uint8Array> {
      yield bytes;
    }
    return { body: body(), offset: 0 };
  }

  #file(name: string): ArchiveFile {
    const file = this.#files.get(archiveKey(name));
    if (file === undefined) throw invalidArchive(`the archive lacks ${JSON.stringify(name)}`);
    return file;
  }

  #dockerImages(json: Buffer): ArchiveImage[] {
    const name = "manifest.json";
    return validate(dockerManifestSchema, parseJson(json, name), name).map((entry) => {
      const config = this.#file(entry.Config);
      // The file's name is the only record of the configuration's digest.
      const hex = /(?:^|[/:])([0-9a-f]{64})(?:\.json)?$/.exec(entry.Config)?.[1];
      if (hex !== undefined && config.digest !== `sha256:${hex}`) {
        throw mismatch(`configuration sha256:${hex} has the digest ${config.digest}`);
      }
      const layers = entry.Layers.map((path): Descriptor => {
        const { digest, size, compression } = this.#file(path);
        const suffix = compression === "none" ? "" : `+${compression}`;
        return { mediaType: MediaType.ociLayer + suffix, digest, size };
      });
      const { bytes } = encodeManifest(config, layers);
      const digest = digestOf(bytes);
      this.#generated.set(digest, bytes);
      const root = { mediaType: MediaType.ociManifest, digest, size: bytes.length };
      return { root, names: entry.RepoTags };
    });
  }
}

function ociImages(json: Buffer): ArchiveImage[] {
  const entries = parseIndex(json, "index.json").manifests.filter(isImageEntry);
  return entries.map((root) => {
    const name = root.annotations?.[IMAGE_NAME] ?? root.annotations?.[REF_NAME];
    return { root, names: name ? [name] : [] };
  });
}
