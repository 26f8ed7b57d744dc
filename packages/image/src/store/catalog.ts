import type { Image, Layer, ResolvedImage } from "../api/image.js";
import { ImageError } from "../errors.js";
import { isDigest } from "../oci/digest.js";
import { describeImage, MAX_CONFIG_BYTES, parseManifest } from "../oci/documents.js";
import { MAX_MANIFEST_BYTES } from "../oci/media-types.js";
import { platformMatches } from "../oci/platform.js";
import type { Digest, Platform } from "../oci/types.js";
import type { ContentStore } from "./content.js";
import type { Layout } from "./layout.js";
import { Records } from "./records.js";

interface ImageRecord {
  readonly mediaType: string;
  readonly indexDigests: readonly Digest[];
  readonly storedAt: string;
}

/** An entry of the build cache. `usedAt` is in milliseconds since 1970. */
export interface CacheRecord {
  readonly layer: Layer;
  readonly usedAt: number;
}

interface Tables {
  readonly images: Records<ImageRecord>;
  readonly tags: Records<Digest>;
  readonly pins: Records<readonly Digest[]>;
  readonly buildCache: Records<CacheRecord>;
}

/** An image without its tags. */
export type StoredImage = Omit<Image, "tags">;

/** Throws `invalid-reference` unless the text can be a tag. */
export function checkTag(tag: string): void {
  if (/^[!-~]{1,1024}$/.test(tag) && !isDigest(tag)) return;
  throw new ImageError("invalid-reference", `invalid tag ${JSON.stringify(tag.slice(0, 200))}`, {
    hint: "a tag has 1 to 1,024 printable ASCII characters without spaces and is not a digest",
  });
}

/** The error for an unknown image. */
export function imageNotFound(reference: string): ImageError {
  return new ImageError("not-found", `no such image: ${JSON.stringify(reference)}`, {
    hint: "pull, load or build it first",
  });
}

/** The images and the records that keep them alive. Writers hold the store's mutex. */
export class Catalog {
  readonly tags: Records<Digest>;
  readonly pins: Records<readonly Digest[]>;
  readonly buildCache: Records<CacheRecord>;
  readonly #records: Records<ImageRecord>;
  readonly #images = new Map<Digest, StoredImage>();
  readonly #platform: Platform;

  private constructor(tables: Tables, platform: Platform) {
    this.tags = tables.tags;
    this.pins = tables.pins;
    this.buildCache = tables.buildCache;
    this.#records = tables.images;
    this.#platform = platform;
  }

  /** Loads all images. One whose manifest or configuration is damaged is absent until pulled again. */
  static async open(layout: Layout, content: ContentStore, platform: Platform): Promise<Catalog> {
    const tables: Tables = {
      images: await Records.open(layout, "images"),
      tags: await Records.open(layout, "tags"),
      pins: await Records.open(layout, "pins"),
      buildCache: await Records.open(layout, "build-cache"),
    };
    const catalog = new Catalog(tables, platform);
    for (const [digest, { mediaType, indexDigests, storedAt }] of tables.images.entries) {
      const bytes = await content.readDocument(digest, MAX_MANIFEST_BYTES);
      const parsed = bytes && parseManifest(bytes, `manifest ${digest}`);
      if (parsed === undefined || !("manifest" in parsed)) continue;
      const config = await content.readDocument(parsed.manifest.config.digest, MAX_CONFIG_BYTES);
      if (config === undefined) continue;
      const image = describeImage({ digest, mediaType, indexDigests }, parsed.manifest, config);
      catalog.#images.set(digest, { ...image, storedAt });
    }
    return catalog;
  }

  /** Returns all images, most recently stored first. */
  images(): StoredImage[] {
    return [...this.#images.values()].sort((a, b) => b.storedAt.localeCompare(a.storedAt));
  }

  /** Finds an image by tag, manifest digest, index digest or ID. */
  find(reference: string): StoredImage | undefined {
    const direct = this.#images.get(this.tags.entries.get(reference) ?? reference);
    if (direct || !isDigest(reference)) return direct;
    const matches = this.images().filter(
      ({ id, indexDigests }) => id === reference || indexDigests.includes(reference),
    );
    return matches.find(({ config }) => platformMatches(this.#platform, config)) ?? matches[0];
  }

  /** Like `find`, but also accepts a unique prefix of a manifest digest or ID, and throws. */
  require(reference: string): StoredImage {
    const found = this.find(reference);
    if (found) return found;
    const prefix = /^(?:sha256:)?([0-9a-f]{4,64})$/.exec(reference)?.[1];
    const digests = this.images().flatMap(({ digest, id }) => [digest, id]);
    const matches = new Set(digests.filter((d) => prefix && d.startsWith(`sha256:${prefix}`)));
    const [match] = matches;
    if (match === undefined) throw imageNotFound(reference);
    if (matches.size === 1) return this.find(match)!;
    throw new ImageError("invalid-reference", `${reference} matches several images`, {
      hint: "use more digits of the digest",
    });
  }

  /** Adds the image's current tags. */
  withTags(image: StoredImage): Image {
    const tags = [...this.tags.entries].filter(([, digest]) => digest === image.digest);
    return { ...image, tags: tags.map(([tag]) => tag).sort() };
  }

  /** Records an image whose blobs are all stored. */
  async add(image: ResolvedImage, now: Date): Promise<StoredImage> {
    const { digest, mediaType } = image;
    const known = this.#images.get(digest)?.indexDigests;
    const indexDigests = [...new Set([...image.indexDigests, ...(known ?? [])])];
    const storedAt = now.toISOString();
    // Pulling an image that is already present must work on a full disk.
    if (known?.length !== indexDigests.length) {
      await this.#records.set(digest, { mediaType, indexDigests, storedAt });
    }
    const stored = { ...image, indexDigests, storedAt };
    this.#images.set(digest, stored);
    return stored;
  }

  /** Deletes images and returns their tags. Tags go first, so that a crash leaves none dangling. */
  async delete(digests: readonly Digest[]): Promise<string[]> {
    const damaged = [...this.#records.entries.keys()].filter((digest) => !this.#images.has(digest));
    const doomed = new Set([...digests, ...damaged]);
    const tags = [...this.tags.entries].filter(([, d]) => doomed.has(d)).map(([tag]) => tag);
    await this.tags.delete(tags);
    for (const digest of doomed) this.#images.delete(digest);
    await this.#records.delete([...doomed]);
    return tags.sort();
  }
}
