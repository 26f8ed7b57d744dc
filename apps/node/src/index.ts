export { loadConfig } from "./config/load-config.js";
export { type Config, OPTIONS } from "./config/options.js";
export { createNode, type NodeOptions } from "./daemon/node.js";
export type { FlotillaNode } from "./daemon/running-node.js";
export { NodeError, type NodeErrorCode } from "./errors.js";
export { VERSION } from "./version.js";
