export { type ContainerPath, packContainerPath, unpackToContainer } from "./archive.js";
export type { CgroupMode } from "./cgroup/layout.js";
export { createRuntime, type RuntimeOptions } from "./create-runtime.js";
export { openDockerEngine } from "./engine/open.js";
export type { DockerEngine, DockerEngineOptions, EngineImage } from "./engine/types.js";
export { ContainerError, type ContainerErrorCode } from "./errors.js";
export { checkContainerSupport } from "./image/support.js";
export type { LocalRuntime, LocalSandbox } from "./local-runtime.js";
export { OUTPUT_WINDOW_BYTES } from "./process/output-gate.js";
export type { Warning } from "./process/sandbox.js";
export {
  openPseudoTerminal,
  type PseudoTerminal,
  type PseudoTerminalOptions,
  type TerminalSize,
} from "./pseudo-terminal.js";
export { run } from "./run/run.js";
export type { RunOptions, RunResult } from "./run/types.js";
export type * from "./runtime.js";
export { openStandardPipes, type StandardPipes } from "./standard-pipes.js";
