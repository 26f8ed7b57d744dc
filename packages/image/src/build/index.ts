export type { RunExecutor, RunMount, RunRequest } from "./executor.js";
export { createRuntimeExecutor, type RuntimeExecutorOptions } from "./runtime-executor.js";
export type { BuildEvent, BuildOptions, BuildResult, ImageResolver } from "./types.js";
