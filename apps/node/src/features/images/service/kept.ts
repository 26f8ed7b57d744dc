import type { ImageStore, ResolvedImage } from "@flotilla/image";
import { formatPlatform } from "@flotilla/image/internal";
import type { ImageSummary } from "../jobs.js";

/** The cluster's tags are in its store. A machine only tags each image that it keeps, by digest. The prefix is stored on disk. */
const PREFIX = "held@";

/** Keeps a stored image until {@link releaseImage}. */
export async function keepImage(store: ImageStore, digest: string): Promise<void> {
  const image = await store.get(digest);
  if (!image?.tags.includes(PREFIX + digest)) await store.tag(digest, PREFIX + digest);
}

/** Lets the store's next prune delete an image. */
export async function releaseImage(store: ImageStore, digest: string): Promise<void> {
  await store.untag(PREFIX + digest);
}

/** Returns the digests under which an image is kept. */
export function keptDigests(tags: readonly string[]): string[] {
  return tags.filter((tag) => tag.startsWith(PREFIX)).map((tag) => tag.slice(PREFIX.length));
}

/** Converts an RFC 3339 time to an optional `createdAt` property. */
export function createdAtOf(created: string | undefined): { readonly createdAt?: number } {
  const createdAt = Date.parse(created ?? "");
  return Number.isNaN(createdAt) ? {} : { createdAt };
}

/** Summarizes an image for one platform. */
export function summarize({ digest, config, size }: ResolvedImage): ImageSummary {
  return { digest, platforms: [formatPlatform(config)], size, ...createdAtOf(config.created) };
}
