// Moves the exact images that containers run. A pull or a build could upgrade an application's data.
export { exportImages } from "./export-images.js";
export { importImages } from "./import-images.js";
export { completeImage, type ImageMove, type MovedImage, planImages } from "./plan-images.js";
export { settleSharedTags } from "./shared-tags.js";
