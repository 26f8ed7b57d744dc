import type { Image } from "../api/image.js";
import type { PullOptions } from "../api/options.js";
import type { ImageSource } from "../api/transfer.js";
import { Semaphore } from "../concurrency/semaphore.js";
import { checkTag } from "../store/catalog.js";
import type { Operation } from "../store/context.js";
import { download } from "./download.js";
import { importImage } from "./import.js";
import { resolveImage } from "./resolve.js";

/** Layers that one pull or push transfers at once, as in Docker and containerd. */
export const PARALLEL_LAYERS = 3;

/** Implements `ImageStore.pull`. */
export async function pull(
  op: Operation,
  source: ImageSource,
  reference: string,
  options: PullOptions,
): Promise<Image> {
  const tags = options.tag === undefined ? [] : [options.tag];
  for (const tag of tags) checkTag(tag);
  const turns = new Semaphore(PARALLEL_LAYERS);
  return importImage(op, await resolveImage(op, source, reference, options), {
    ...options,
    tags,
    fetchLayer: (group, layer, onProgress) =>
      turns.run(() => download(group, source, layer, onProgress), group.signal),
  });
}
