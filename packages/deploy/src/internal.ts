/**
 * The parts of a deployment that the `flotilla` command uses singly. This entry point carries no promise:
 * any release may change or remove its names.
 *
 * @module
 */
export type { DeployContext, Warn } from "./context.js";
export { bindRow } from "./data/bind-rows.js";
export type { PathSource } from "./data/cluster-conversion.js";
export { dataLeftInDocker } from "./data/docker-volumes.js";
export type { PlacementUnit } from "./data/eligibility.js";
export type { DataUser } from "./data/groups.js";
export { isInEffect } from "./data/groups.js";
export { hostPathRows, type ServiceFile } from "./data/host-path-rows.js";
export { ProjectData } from "./data/index.js";
export { scan } from "./data/job-inputs.js";
export { localMachine } from "./data/local-machine.js";
export { openPathData } from "./data/path-data.js";
export type { PlannedBind } from "./data/planned-bind.js";
export { type PathTerms, PROJECT_TERMS } from "./data/terms.js";
export { followTasks, followToEnd } from "./deployment/follow.js";
export { queueTicket, submitQueued } from "./deployment/queue.js";
export { reportFailure } from "./deployment/report-failure.js";
export { reserve } from "./deployment/reservation.js";
export { DeployError } from "./errors.js";
export type { DeployEvent, Transfer } from "./events.js";
export { contentOf } from "./folder/compiler/folder.js";
export { loadFolder } from "./folder/compiler/load-folder.js";
export { folderDataInDocker } from "./folder/docker-volumes.js";
export { type PreparedFolder, prepareFolder } from "./folder/plan/prepare.js";
export { placementRequest, refuseEdits, refuseStranded } from "./folder/refusals.js";
export { DEPLOY, type DeploySettings, deployRequest, startRequest } from "./folder/request.js";
export { implicitBuildArgs, sentContexts } from "./images/build-inputs.js";
export { findCredentials } from "./images/credentials.js";
export { fetchImages } from "./images/fetch-images.js";
export { digestOf, type ImageOptions, planImages } from "./images/plan-images.js";
export { sendBuild } from "./images/send-build.js";
export { createdNetworks } from "./project/created-networks.js";
export { deployedFiles } from "./project/deployed-files.js";
export {
  type DeployedService,
  deployedServices,
  isInOthersPod,
  isTimer,
  replicaOf,
} from "./project/deployed-services.js";
export { externalRestrictions } from "./project/external-networks.js";
export { checkOwners, ifAbsent, resourcesOf } from "./project/ownership.js";
export { deploymentsOf } from "./project/pods.js";
export {
  envFilesOf,
  filesOf,
  folderRecordPath,
  isAddition,
  migrateDirectory,
  type Remembered,
  readFolderRecord,
  realPathOf,
} from "./project/remembered.js";
export { type LoadProject, type Selection, selectServices } from "./project/selection.js";
export { readSnapshot, type Snapshot } from "./project/snapshot.js";
export { StoredFiles } from "./project/stored-files.js";
export { pathInProject, portablePath } from "./source/paths.js";
export { readSource } from "./source/read-source.js";
export { fetchSourceInfo, loadsWithoutOptions } from "./source/recorded.js";
export { requireSupported } from "./supported-cluster.js";
export type { TransferObserver } from "./transfer.js";
export { checkPlan, plannedDeployments } from "./up/check-plan.js";
export { checkConfinement } from "./up/confinement.js";
export { findHiddenVariables, type HiddenVariables } from "./up/hidden-variables.js";
export { externalNetworksOf, warnOfDownNetworks } from "./up/networks.js";
export { type PlannedUp, planUp } from "./up/plan.js";
export { checkCluster } from "./up/preflight.js";
export { type CheckpointChanges, type ProjectPlan, withEstimate } from "./up/project-plan.js";
export { type ReadProject, readProject } from "./up/read-project.js";
export { upRequest } from "./up/request.js";
export { runUp, type Up, type UpObserver, type UpOutcome } from "./up/run-up.js";
export {
  changesServices,
  closedByUsers,
  type IngressState,
  type IngressVerdict,
  isWorthWaiting,
  judgeIngress,
  ownRoutes,
  readIngressState,
  undoneRoutes,
} from "./up/served-routes.js";
export { goalOf, type UpSettings } from "./up/settings.js";
export { submitUp } from "./up/submit.js";
