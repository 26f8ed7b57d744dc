/**
 * Local unit files and deployed folders, for the commands on single units. It does not load Compose.
 * This entry point carries no promise: any release may change or remove its names.
 *
 * @module
 */

export type { Draft } from "./folder/compiler/draft.js";
export { Graph } from "./folder/compiler/graph.js";
export { folderNameOf, isDirectory, unitFilesIn } from "./folder/compiler/listing.js";
export { claimingFolder } from "./folder/plan/claimed-units.js";
export { companionsOf } from "./folder/plan/companions.js";
export { type DeployedUnit, folderOf, readDeployed } from "./folder/plan/deployed.js";
export { singleDrafts, warnOfIdleLinks } from "./folder/plan/idle-links.js";
export { definitionOf, modelOf } from "./project/definitions.js";
export {
  dropInsOf,
  instanceDropIns,
  isIncluded,
  withDropIns,
} from "./unit-files/local-drop-ins.js";
export { podFileOf, readPodContainers } from "./unit-files/pod-files.js";
export { isSameFile } from "./unit-files/same-file.js";
export { type UnitArgument, unitArgument } from "./unit-files/unit-argument.js";
export {
  checkUnitSize,
  limitedFileSystem,
  readUnitBytes,
  readUnitText,
} from "./unit-files/unit-file-limit.js";
export {
  dropInOwner,
  hasContainerSection,
  isContainerPath,
  readDeployedFile,
  readTemplateFile,
  readUnitFile,
} from "./unit-files/unit-source.js";
