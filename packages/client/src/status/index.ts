/** Names containers and judges services. It needs nothing of Node, so that a browser can load it. */
export {
  composeNameOf,
  composeServiceOf,
  containerName,
  isServiceContainer,
  withComposeNames,
} from "./container-name.js";
export { containerStatus, runStatus, statesOfUnit } from "./container-status.js";
export type { ContainerVerdict } from "./container-verdict.js";
export {
  type DrainUnits,
  drainUnits,
  staysFinished,
  unitsWithMovingData,
  whyNoOtherFits,
} from "./drain.js";
export { failedRun } from "./failed-run.js";
export { PlainLog } from "./plain-log.js";
export { failureCauseOf, readinessOf, startObstacleOf } from "./readiness.js";
export {
  derivedCause,
  derivedKeepsCrashing,
  derivedReadiness,
  REPEATED_CRASHES,
  SET_UP_FAILED,
  unmeasuredPeriodOf,
} from "./released-verdict.js";
export { judgeServices, type ServiceVerdict } from "./service-verdict.js";
