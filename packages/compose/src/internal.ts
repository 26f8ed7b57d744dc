/**
 * The planner of mounts, and other parts that Flotilla's packages share. This is not a public API: it may
 * change in any release, so its users depend on one exact version.
 */

export { FILE_NAMES as COMPOSE_FILE_NAMES } from "./assemble/discover.js";
export { type BindMount, bindMountsOf } from "./convert/driver-options.js";
export { hostPathsOf } from "./convert/host-paths.js";
export { bindVolumePrefix, storedFilePrefix } from "./convert/names.js";
export { formatKeyPath } from "./convert/report.js";
export { serviceFacts } from "./convert/service-facts.js";
export { COMPOSE_TERMS } from "./convert/terms.js";
export { dependencyOrder } from "./dependency-order.js";
export { parseVariables } from "./document/env-file.js";
export { findProjectName } from "./load-project.js";
export { resolve as localPath } from "./local-path.js";
export { type DeployedMounts, readDeployedMounts } from "./mounts/deployed-mounts.js";
export type { MountProblem, Origin } from "./mounts/diagnostics.js";
export { checkDevices } from "./mounts/host-paths.js";
export type {
  Application,
  MountingService,
  MountOptions,
  RequestedMount,
  VolumeOrigin,
} from "./mounts/inputs.js";
export { linesOf, type MountLine, volumeLine, writableUploadName } from "./mounts/lines.js";
export { copyOptions, OPEN_TO_ALL } from "./mounts/local-files.js";
export { type HostTie, MountPlan } from "./mounts/mount-plan.js";
export type { PlannedMount } from "./mounts/planned-mount.js";
export { storedNameOf } from "./mounts/uploads.js";
export { type MountTerms, type WordedProblem, wordProblem } from "./mounts/wording.js";
export { splitCommand } from "./syntax/command.js";
export { parsePort } from "./syntax/port.js";
