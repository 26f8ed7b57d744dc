export { AlertClient } from "./alerts.js";
export type * from "./api/alerts.js";
export type * from "./api/audit.js";
export type * from "./api/auto-update.js";
export type * from "./api/backups.js";
export * from "./api/ca-rotation.js";
export * from "./api/checkpoints.js";
export type { ClusterInfo, Health, ServiceInfo } from "./api/cluster.js";
export type * from "./api/consequences.js";
export * from "./api/containers.js";
export type * from "./api/copies.js";
export type * from "./api/dashboard.js";
export type * from "./api/deployments/images.js";
export type * from "./api/deployments/plan.js";
export type * from "./api/deployments/progress.js";
export type * from "./api/deployments/requests.js";
export type * from "./api/deployments/routes.js";
export type * from "./api/docker-socket.js";
export type { Diagnosis, Finding, FindingMatch, KnownFinding, KnownMatch } from "./api/doctor.js";
export type { ErrorBody, ErrorReason } from "./api/errors.js";
export type * from "./api/events.js";
export * from "./api/exec.js";
export type * from "./api/history.js";
export * from "./api/images.js";
export * from "./api/ingress.js";
export type {
  Availability,
  Departure,
  DepartureCause,
  DownMachine,
  MachineCapacity,
  MachineInfo,
  PostRebalance,
  PutAvailability,
  Rebalancing,
} from "./api/machines.js";
export * from "./api/membership.js";
export type * from "./api/network.js";
export type * from "./api/paths.js";
export type { PlannedMove, PlannedUnit, PlanRequest, PlanResult, SideEffect } from "./api/plan.js";
export * from "./api/pools.js";
export * from "./api/projects.js";
export type { MachineReport, Reports, UnitUsage } from "./api/reports.js";
export type { PutRollingRestart, RollingRestartInfo } from "./api/restarts.js";
export type { PutRollout, RolloutFailure, RolloutInfo, RolloutRevision } from "./api/rollouts.js";
export {
  API_PREFIX,
  type JournalQuery,
  type JournalSearchQuery,
  type RestartQuery,
  type RolloutQuery,
  type Route,
  type Routes,
} from "./api/routes.js";
export type { FailedRun, JobInputs, StoppedRun, SucceededRun, UnitRun } from "./api/runs.js";
export type * from "./api/scaling.js";
export * from "./api/secrets.js";
export * from "./api/sources.js";
export * from "./api/stores.js";
export type { NewToken, PostToken, Role, TokenInfo } from "./api/tokens.js";
export type * from "./api/trust.js";
export type {
  DesiredState,
  Explanation,
  JournalEvent,
  JournalLine,
  OneOff,
  PutUnit,
  PutUnitResult,
  RestartResult,
  UnitDetail,
  UnitInfo,
  UnitStandby,
  UnitStateInfo,
  UnitStatusReport,
} from "./api/units.js";
export type * from "./api/updates.js";
export * from "./api/volumes.js";
export type * from "./api/warnings.js";
export * from "./backups.js";
export { type CallOptions, Client, createClient } from "./client.js";
export { composeCommand } from "./compose-command.js";
export {
  Connection,
  type ConnectionOptions,
  type Request,
  readText,
  STALE_HEADER,
  type TlsOptions,
} from "./connection.js";
export * from "./containers.js";
export { DashboardClient } from "./dashboard.js";
export * from "./deployments.js";
export { DockerSocketClient } from "./docker-socket.js";
export { machineDown, noQuorum, unitDown } from "./doctor/causes.js";
export { FINDING_CODES, type FindingCode } from "./doctor/codes.js";
export { type DiagnosisInput, diagnose } from "./doctor/diagnose.js";
export { type Endpoint, parseEndpoint } from "./endpoint.js";
export { ClientError } from "./errors.js";
export {
  decodeExecFrames,
  EXEC_FRAMES,
  encodeExecMessage,
  type RawExecInput,
  type RawExecOutput,
} from "./exec-frames.js";
export { openExec } from "./exec-stream.js";
export * from "./images.js";
export { batchesInOrder, inOrder } from "./in-order.js";
export * from "./ingress.js";
export { withJournalEvent } from "./journal-events.js";
export { readLineBatches, readLines } from "./lines.js";
export * from "./membership.js";
export { oneOffSection } from "./one-offs.js";
export { MACHINE_FACT_PREFIX, type Pins, splitPins, withPins } from "./pins.js";
export * from "./pools.js";
export * from "./projects.js";
export { isActiveRollout } from "./rollouts.js";
export * from "./scaling.js";
export * from "./secrets.js";
export {
  composeNameOf,
  composeServiceOf,
  containerName,
  isServiceContainer,
  type PlacedUnit,
  type UnitLookup,
  withComposeNames,
} from "./status/container-name.js";
export { containerStatus, statesOfUnit } from "./status/container-status.js";
export type { ContainerProblem, ContainerVerdict } from "./status/container-verdict.js";
export { PlainLog } from "./status/plain-log.js";
export {
  judgeServices,
  type ServiceCondition,
  type ServiceVerdict,
} from "./status/service-verdict.js";
export * from "./stores.js";
export * from "./trust.js";
export * from "./updates.js";
export * from "./volumes.js";
