export { hostPathsOf } from "../mounts/host-paths.js";
export { copyOptions, localFiles, OPEN_TO_ALL } from "../mounts/local-files.js";
export { writableUploadName } from "../mounts/upload-mounts.js";
export { convertProject } from "./convert-project.js";
export { type BindMount, bindMountsOf } from "./driver-options.js";
export { bindVolumePrefix, isSharedUploadVolume, storedFilePrefix } from "./names.js";
export { formatKeyPath } from "./report.js";
export { serviceFacts } from "./service-facts.js";
export type * from "./types.js";
