export { UPLOADS_DIRECTORY } from "../../../state/data/local-data.js";
export { backupOfPath, listData, ownedVolumes, type ProjectDatum } from "./data.js";
export {
  backupOfMount,
  fingerprintKeyOf,
  importServices,
  importVolume,
  isGeneratedFile,
} from "./from-units.js";
export { changesDeclaration, declarationAfter, policyAfter, type Statement } from "./pending.js";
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
export { withoutRecordSettings } from "./record-settings.js";
export {
  type DataEntry,
  type Declaration,
  deployedUnit,
  PathMountSchema,
  type ProjectSpec,
  type ServiceSettings,
  type ServiceSpec,
  shareName,
} from "./records.js";
export { type RouteEntry, routesOf } from "./routes.js";
export { isOnDemand, isSamePolicy, type ProjectSettings, settingsOf } from "./settings.js";
export { concluded } from "./transitions.js";
export { inPlaceByData, treatedMounts } from "./treatments.js";
export { ownerOfUnit } from "./unit-owner.js";
export { declarationWrite, type WriteSource } from "./write.js";
