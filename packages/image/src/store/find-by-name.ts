import type { Image } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { LeaseOptions } from "../api/options.js";
import { formatReference, type ImageReference, tryParseReference } from "../registry/reference.js";

/**
 * Finds an image by the rules of Docker's names, although the store keeps tags as they were given:
 * `busybox` and `docker.io/library/busybox:latest` are one name. If several tags spell it, the
 * canonical one wins, and then that of the most recently stored image.
 */
export async function findByName(
  store: ImageStore,
  reference: ImageReference,
  options: LeaseOptions,
): Promise<Image | undefined> {
  const canonical = formatReference(reference);
  const exact = await store.get(canonical, options);
  if (exact !== undefined) return exact;
  if (reference.digest !== undefined) return await store.get(reference.digest, options);

  const isSameName = (tag: string): boolean => {
    const parsed = tryParseReference(tag);
    return parsed !== undefined && formatReference(parsed) === canonical;
  };
  const images = await store.list();
  const found = images.find((image) => image.tags.some(isSameName));
  return found && (await store.get(found.digest, options));
}
