export { type ApplyOptions, applyPlan } from "./apply/apply.js";
export { createProcessHost, type Host, type HostCommand } from "./apply/host.js";
export {
  type Metadata,
  type ParsedCloudConfig,
  parseCloudConfig,
  validateCloudConfig,
} from "./config/parse.js";
export { CloudError, type CloudErrorCode } from "./errors.js";
export { type GenerateOptions, generateUserData } from "./generate.js";
export type {
  Addresses,
  AddressName,
  Diagnostic,
  Plan,
  PlannedCluster,
  PlannedFile,
  PlannedUnit,
  PlannedUser,
  UpdateSettings,
} from "./plan.js";
export { readSource, type Source, type UserData } from "./sources.js";
