import type { ImageStore } from "../api/image-store.js";
import type { ImageStoreOptions } from "../api/options.js";
import { ImageError } from "../errors.js";

/** Opens the image store in a directory. */
export async function openImageStore(options: ImageStoreOptions): Promise<ImageStore> {
  throw new ImageError("unsupported", `cannot open ${options.directory}: not implemented yet`);
}
