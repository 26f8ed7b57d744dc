// Flotilla's own packages share these. They are not a public API: any release may change them.

export { findInit, hasUserNamespaces } from "./image/support.js";
export { listOciRuntimes, type OciProgram, type OciRuntime } from "./oci/detect.js";
export { readInRoot, resolveInRoot } from "./oci/root.js";
