export { localFiles } from "../mounts/local-files.js";
export type * from "../mounts/types.js";
export { convertProject } from "./convert-project.js";
export type * from "./types.js";
