import type { SaveEntry } from "../api/options.js";
import { ImageError } from "../errors.js";
import { MediaType } from "../oci/media-types.js";
import type { Descriptor, Digest, Index } from "../oci/types.js";
import { holdImage, type Operation } from "../store/context.js";
import { encodeEnd, encodeHeader, encodePadding } from "../tar/writer.js";
import { IMAGE_NAME, REF_NAME } from "./names.js";

function blobName(digest: Digest): string {
  return `blobs/${digest.replace(":", "/")}`;
}

function header(type: "file" | "directory", path: string, size: number): Buffer {
  const mode = type === "file" ? 0o644 : 0o755;
  return encodeHeader({ type, path, mode, uid: 0, gid: 0, size, mtime: 0 });
}

function jsonFile(path: string, json: unknown): Buffer {
  const content = Buffer.from(JSON.stringify(json));
  const { length } = content;
  return Buffer.concat([header("file", path, length), content, encodePadding(length)]);
}

/** Implements `ImageStore.save`. It yields nothing until all images are found. */
export async function* save(
  op: Operation,
  entries: readonly SaveEntry[],
): AsyncGenerator<Uint8Array> {
  if (entries.length === 0) throw new ImageError("invalid-argument", "no image to save");
  const sizes = new Map<Digest, number>();
  const manifests: Descriptor[] = [];
  const dockerEntries = new Map<Digest, { Config: string; RepoTags: string[]; Layers: string[] }>();
  for (const entry of entries) {
    const image = await holdImage(op, typeof entry === "string" ? entry : entry.image);
    const { digest, id, mediaType, layers } = image;
    const tags = typeof entry === "string" ? image.tags.filter((tag) => tag === entry) : entry.tags;
    for (const blob of [digest, id, ...layers.map((layer) => layer.digest)]) {
      const size = await op.content.sizeOf(blob);
      if (size === undefined) throw new ImageError("not-found", `no such blob: ${blob}`);
      sizes.set(blob, size);
    }
    const descriptor = { mediaType, digest, size: sizes.get(digest)! };
    if (tags.length === 0) manifests.push(descriptor);
    for (const tag of tags) {
      manifests.push({ ...descriptor, annotations: { [IMAGE_NAME]: tag, [REF_NAME]: tag } });
    }
    dockerEntries.set(digest, {
      Config: blobName(id),
      RepoTags: [...(dockerEntries.get(digest)?.RepoTags ?? []), ...tags],
      Layers: layers.map((layer) => blobName(layer.digest)),
    });
  }

  const index: Index = { schemaVersion: 2, mediaType: MediaType.ociIndex, manifests };
  yield jsonFile("oci-layout", { imageLayoutVersion: "1.0.0" });
  yield jsonFile("index.json", index);
  yield jsonFile("manifest.json", [...dockerEntries.values()]);
  yield header("directory", "blobs", 0);
  for (const algorithm of new Set([...sizes.keys()].map((digest) => digest.split(":")[0]))) {
    yield header("directory", `blobs/${algorithm}`, 0);
  }
  for (const [digest, size] of sizes) {
    yield header("file", blobName(digest), size);
    yield* op.content.read(digest, 0, op.signal);
    if (size % 512 > 0) yield encodePadding(size);
  }
  yield encodeEnd();
}
