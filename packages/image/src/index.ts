export type * from "./api/image.js";
export type * from "./api/image-store.js";
export type * from "./api/options.js";
export type * from "./api/transfer.js";
export { ImageError, type ImageErrorCode, type ImageErrorOptions } from "./errors.js";
export { createImageHook } from "./hook/image-hook.js";
export type * from "./hook/types.js";
export { parsePlatform } from "./oci/platform.js";
export type {
  ContainerConfig,
  Descriptor,
  Digest,
  Healthcheck,
  HistoryEntry,
  ImageConfig,
  Manifest,
  Platform,
} from "./oci/types.js";
export { openImageStore } from "./store/open.js";
