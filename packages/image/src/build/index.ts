export { buildImage } from "./build-image.js";
export {
  type ChangesOptions,
  type ContextChanges,
  type LocalContextOptions,
  type PackPathOptions,
  packContext,
  packPath,
  type UploadedContext,
} from "./context/index.js";
export type {
  BuildNetwork,
  PrivateNetwork,
  RunExecutor,
  RunMount,
  RunRequest,
} from "./executor.js";
export { createRuntimeExecutor, type RuntimeExecutorOptions } from "./runtime-executor.js";
export { pruneBuildCache } from "./scratch.js";
export type { BuildEvent, BuildOptions, BuildResult, ImageResolver } from "./types.js";
