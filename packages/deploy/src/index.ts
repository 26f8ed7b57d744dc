/**
 * Deploys Compose projects on a Flotilla cluster.
 *
 * @module
 */
export type { PlannedBind } from "./data/planned-bind.js";
export { type DeployResult, deployProject, planProject } from "./deploy-project.js";
export { DeployError, type DeployErrorCode, type DeployErrorOptions } from "./errors.js";
export type { DeployEvent, DeployWarning, DeployWarningCode, Transfer } from "./events.js";
export { followDeployment } from "./follow-deployment.js";
export type { ImageAction } from "./images/plan-images.js";
export type { DeployOptions, ObserveOptions } from "./options.js";
export type { ProjectPlan } from "./up/project-plan.js";
