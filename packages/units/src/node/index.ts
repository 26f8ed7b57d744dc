export { decodeUnitFile } from "./decode.js";
export { nodeFileSystem } from "./file-system.js";
export { findUnitFiles, ownerOfDropIn } from "./find-files.js";
export { systemTimeZones } from "./time-zones.js";
