/**
 * Deploys Compose projects and folders of units on a Flotilla cluster.
 *
 * @module
 */
export type { PlannedBind } from "./data/planned-bind.js";
export {
  deployFolder,
  type FolderOptions,
  type FolderPreview,
  type FolderResult,
  planFolder,
} from "./deploy-folder.js";
export { deployProject, planProject } from "./deploy-project.js";
export { DeployError, type DeployErrorCode, type DeployErrorOptions } from "./errors.js";
export type { DeployEvent, DeployWarning, DeployWarningCode, Transfer } from "./events.js";
export type { FolderChoices, FolderPlan } from "./folder/folder-source.js";
export { type FollowOptions, followDeployment } from "./follow-deployment.js";
export type { ImageAction } from "./images/plan-images.js";
export type { UpdateChoices } from "./images/update-source.js";
export type {
  ConsentOptions,
  DeployOptions,
  LoadedProject,
  ObserveOptions,
  ReleaseChoices,
  UpChoices,
} from "./options.js";
export type { LoadProject } from "./project/selection.js";
export { type RequestOptions, submitRequest } from "./submit-request.js";
export type { DeployResult, ServiceEndpoints } from "./up/deploy-result.js";
export type { PlanDetails, ProjectPlan } from "./up/project-plan.js";
export { type UpdateOptions, type UpdateResult, updateProject } from "./update-project.js";
