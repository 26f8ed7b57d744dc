export { convertProject } from "./convert-project.js";
export { bindVolumePrefix, storedFilePrefix } from "./names.js";
export type * from "./types.js";
