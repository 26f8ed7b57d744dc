// Flotilla's own packages share these. They are not a public API: any release may change them.

export { parsePublicKey } from "./releases/keys.js";
export { compareVersions, ociArchitecture } from "./releases/release.js";
export { DEFAULT_CHANNEL, isSelected } from "./rollout/policy.js";
export { parseWindow } from "./rollout/window.js";
export { INSTALLED } from "./slots/directory-slots.js";
