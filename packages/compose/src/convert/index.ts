export { convertProject } from "./convert-project.js";
export { type BindMount, bindMountsOf } from "./driver-options.js";
export { hostPathsOf } from "./host-paths.js";
export { copyOptions, localFiles, OPEN_TO_ALL } from "./local-files.js";
export { bindVolumePrefix, isSharedUploadVolume, storedFilePrefix } from "./names.js";
export { formatKeyPath } from "./report.js";
export { serviceFacts } from "./service-facts.js";
export type * from "./types.js";
export { writableUploadName } from "./upload-mounts.js";
