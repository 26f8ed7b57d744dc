import type { ResolvedImage } from "../api/image.js";
import type { ResolveOptions } from "../api/options.js";
import type { ImageSource, RawManifest } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf, isDigest, splitDigest } from "../oci/digest.js";
import { describeImage, MAX_CONFIG_BYTES, parseManifest } from "../oci/documents.js";
import { MANIFEST_MEDIA_TYPES, MAX_MANIFEST_BYTES } from "../oci/media-types.js";
import { formatPlatform, platformMatches, variantLevel } from "../oci/platform.js";
import type { Descriptor, Digest, Index, Platform } from "../oci/types.js";
import { mismatch, verifyDocument } from "../store/content.js";
import type { Operation } from "../store/context.js";
import { toImageError } from "../system/failures.js";
import { currentDigest } from "./current-digest.js";
import { callRemote, readBlob } from "./read-blob.js";

const MAX_INDEX_DEPTH = 4;
const MAX_MANIFESTS = 32;

/** An image's metadata, with the verified bytes of its indexes, manifest and configuration. */
export interface Resolution {
  readonly image: ResolvedImage;
  readonly documents: ReadonlyMap<Digest, Uint8Array>;
}

/** Returns false for attestations, signatures and other entries that are not images. */
export function isImageEntry({ mediaType, platform, annotations }: Descriptor): boolean {
  return (
    MANIFEST_MEDIA_TYPES.includes(mediaType) &&
    platform?.os !== "unknown" &&
    annotations?.["vnd.docker.reference.type"] === undefined
  );
}

/** Orders an index's images: the newest matching variant, those without a platform, the others. */
function rank({ manifests }: Index, wanted: Platform): Descriptor[] {
  const score = ({ platform }: Descriptor): number => {
    if (platform === undefined) return -1;
    return platformMatches(wanted, platform) ? variantLevel(platform) || 0 : -2;
  };
  return manifests.filter(isImageEntry).sort((a, b) => score(b) - score(a));
}

/** Fetches a manifest by tag, digest or descriptor. The store's own copy is preferred. */
async function fetchManifest(
  op: Operation,
  source: ImageSource,
  entry: string | Descriptor,
): Promise<RawManifest & { digest: Digest }> {
  const { signal } = op;
  const reference = typeof entry === "string" ? entry : entry.digest;
  if (/^sha\d+:/.test(reference)) splitDigest(reference);
  const byDigest = isDigest(reference);
  const expected = byDigest
    ? reference
    : await callRemote(currentDigest(source, reference, { signal }), signal);
  const local = expected && (await op.content.readDocument(expected, MAX_MANIFEST_BYTES));
  const { bytes, mediaType }: RawManifest = local
    ? { bytes: local }
    : await callRemote(source.getManifest(reference, { signal }), signal);
  if (bytes.length > MAX_MANIFEST_BYTES) {
    throw new ImageError("too-large", `manifest ${reference} exceeds 4 MiB`);
  }
  if (byDigest) verifyDocument(bytes, reference, "manifest");
  if (typeof entry === "string") {
    return { bytes, mediaType, digest: byDigest ? reference : digestOf(bytes) };
  }
  if (bytes.length === entry.size) return { bytes, mediaType: entry.mediaType, digest: reference };
  throw mismatch(`manifest ${reference} has ${bytes.length} bytes, not ${entry.size}`);
}

async function fetchConfig(op: Operation, source: ImageSource, blob: Descriptor): Promise<Buffer> {
  if (blob.size > MAX_CONFIG_BYTES) {
    throw new ImageError("too-large", `configuration ${blob.digest} exceeds 8 MiB`);
  }
  const local = await op.content.readDocument(blob.digest, blob.size);
  if (local?.length === blob.size) return local;
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of readBlob(source, blob, 0, op.signal)) chunks.push(Buffer.from(chunk));
  } catch (error) {
    throw toImageError(error, `cannot read configuration ${blob.digest}`);
  }
  const bytes = Buffer.concat(chunks);
  verifyDocument(bytes, blob.digest, "configuration");
  return bytes;
}

/** Follows a tag or digest through indexes to the image for a platform. */
export async function resolveImage(
  op: Operation,
  source: ImageSource,
  reference: string | Descriptor,
  { platform = op.platform, cache = false }: ResolveOptions,
): Promise<Resolution> {
  const wanted = platform === "any" ? op.platform : platform;
  const offered = new Set<string>();
  let fetched = 0;

  function accepts(candidate: Platform): boolean {
    offered.add(formatPlatform(candidate).replace(/[^!-~]/g, "?"));
    return platform === "any" || platformMatches(wanted, candidate);
  }

  async function visit(
    entry: string | Descriptor,
    indexes: ReadonlyMap<Digest, Uint8Array>,
  ): Promise<Resolution | undefined> {
    if (indexes.size > MAX_INDEX_DEPTH || ++fetched > MAX_MANIFESTS) {
      throw new ImageError("too-large", "the image has too many nested indexes");
    }
    const { bytes, digest, mediaType } = await fetchManifest(op, source, entry);
    const parsed = parseManifest(bytes, `manifest ${digest}`, mediaType);
    const documents = new Map(indexes).set(digest, bytes);
    if ("index" in parsed) {
      for (const child of rank(parsed.index, wanted)) {
        if (child.platform && !accepts(child.platform)) continue;
        const found = await visit(child, documents);
        if (found) return found;
      }
      return undefined;
    }
    const config = await fetchConfig(op, source, parsed.manifest.config);
    const identity = { digest, mediaType: parsed.mediaType, indexDigests: [...indexes.keys()] };
    const image = describeImage(identity, parsed.manifest, config);
    if (!accepts(image.config)) return undefined;
    return { image, documents: documents.set(image.id, config) };
  }

  const found = await visit(reference, new Map());
  for (const [digest, bytes] of found && cache ? found.documents : []) {
    // The documents can be fetched again, so a full disk must not fail the resolution.
    await op.content.writeDocument(digest, bytes).catch(() => {});
  }
  if (found) return found;
  const list = [...offered].slice(0, 20).join(", ") || "no platform";
  throw new ImageError(
    "wrong-platform",
    `the image is for ${list}, not ${formatPlatform(wanted)}`,
    {
      hint: `use an image that is built for ${formatPlatform(wanted)}`,
    },
  );
}
