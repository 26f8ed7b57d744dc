import type { Image } from "../api/image.js";
import type { ImageTarget, TransferOptions } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { MediaType } from "../oci/media-types.js";
import { formatPlatform, platformMatches } from "../oci/platform.js";
import type { Descriptor, Index } from "../oci/types.js";
import { holdImage, type Operation } from "../store/context.js";
import { push } from "./push.js";
import { callRemote } from "./read-blob.js";

/** Implements `ImageStore.pushIndex`. The index is sent last, so a failure leaves the tag as it was. */
export async function pushIndex(
  op: Operation,
  references: readonly string[],
  target: ImageTarget,
  { tag, onProgress }: TransferOptions & { readonly tag?: string | undefined },
): Promise<Descriptor> {
  const images: Image[] = [];
  for (const reference of references) images.push(await holdImage(op, reference));
  checkPlatforms(images);
  const manifests: Descriptor[] = [];
  for (const { digest, config } of images) {
    const platform = { architecture: config.architecture, os: config.os, variant: config.variant };
    manifests.push({ ...(await push(op, digest, target, { onProgress })), platform });
  }
  const isDocker = manifests.every((each) => each.mediaType === MediaType.dockerManifest);
  const mediaType = isDocker ? MediaType.dockerIndex : MediaType.ociIndex;
  const index: Index = { schemaVersion: 2, mediaType, manifests };
  const bytes = Buffer.from(JSON.stringify(index));
  const digest = digestOf(bytes);
  const { signal } = op;
  await callRemote(target.putManifest(tag ?? digest, { bytes, mediaType }, { signal }), signal);
  return { mediaType, digest, size: bytes.length };
}

function checkPlatforms(images: readonly Image[]): void {
  if (images.length === 0) {
    throw new ImageError("invalid-argument", "cannot push an index without images");
  }
  for (const [index, { config: one }] of images.entries()) {
    const others = images.slice(0, index).map(({ config }) => config);
    if (!others.some((other) => platformMatches(one, other) && platformMatches(other, one)))
      continue;
    const message = `cannot push an index with two images for ${formatPlatform(one)}`;
    throw new ImageError("invalid-argument", message, {
      hint: "pull the base of each image with its own platform",
    });
  }
}
