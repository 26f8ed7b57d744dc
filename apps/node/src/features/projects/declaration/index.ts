export { UPLOADS_DIRECTORY } from "../../../state/data/local-data.js";
export { backupOfPath, listData, ownedVolumes, type ProjectDatum } from "./data.js";
export {
  backupOfMount,
  fingerprintKeyOf,
  importServices,
  importVolume,
  isGeneratedFile,
} from "./from-units.js";
export {
  declarationOf,
  declarationsVersion,
  declaredRestrictions,
  deployedSpec,
  isFolderProject,
  loadDeclaration,
  type Reading,
  storedDeclaration,
} from "./read.js";
export {
  type DataEntry,
  type Declaration,
  deployedUnit,
  PathMountSchema,
  type ProjectSpec,
  type ServiceSettings,
  type ServiceSpec,
  type Statement,
  shareName,
} from "./records.js";
export { type RouteEntry, routesOf } from "./routes.js";
export { isOnDemand, isSamePolicy, type ProjectSettings, settingsOf } from "./settings.js";
export { changesDeclaration, declarationAfter, policyAfter } from "./statement.js";
export { inPlaceByData, treatedMounts } from "./treatments.js";
export { ownerOfUnit } from "./unit-owner.js";
