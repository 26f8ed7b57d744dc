export type { AlertClient } from "./alerts.js";
export type * from "./api/alerts.js";
export type * from "./api/audit.js";
export type * from "./api/auto-update.js";
export type * from "./api/backups.js";
export type {
  CaRotation,
  CaRotationRoutes,
  PostCaRotation,
  PostContextRenewal,
  RenewedContext,
} from "./api/ca-rotation.js";
export * from "./api/checkpoints.js";
export type { ClusterInfo, Health, ServiceInfo } from "./api/cluster.js";
export type * from "./api/consequences.js";
export * from "./api/containers.js";
export type * from "./api/copies.js";
export type * from "./api/dashboard.js";
export type * from "./api/deployments/images.js";
export type * from "./api/deployments/one-off.js";
export type * from "./api/deployments/plan.js";
export type * from "./api/deployments/progress.js";
export type * from "./api/deployments/requests.js";
export type * from "./api/deployments/routes.js";
export type * from "./api/docker-socket.js";
export type {
  AcceptedFinding,
  Diagnosis,
  Finding,
  FindingMatch,
  KnownFinding,
  KnownMatch,
  PostFinding,
} from "./api/doctor.js";
export type { ErrorBody, ErrorReason } from "./api/errors.js";
export type * from "./api/events.js";
export type { ExecInput, ExecOutput, PostExec, TerminalSize } from "./api/exec.js";
export * from "./api/git.js";
export type * from "./api/history.js";
export type {
  AciQuery,
  BuildSettings,
  ContainerChange,
  CredentialsByRegistry,
  DiffQuery,
  ImageArchiveQuery,
  ImageDetail,
  ImageEvent,
  ImageFailure,
  ImageHistoryEntry,
  ImageInfo,
  ImageProgress,
  ImageRemoval,
  ImageRemovalEvent,
  ImageRoutes,
  PostAci,
  PostBuild,
  PostCommit,
  PostPrune,
  PostPull,
  PostPush,
  PostReattach,
  PostRun,
  PostTag,
  ProjectImageQuery,
  RegistryCa,
  RegistryCredentials,
  RunEvent,
  RunProgress,
  RunResult,
} from "./api/images.js";
export type {
  AcmeBinding,
  AcmeDnsChange,
  AcmeDnsSettings,
  AcmeSettings,
  IngressAddress,
  IngressAddressCandidate,
  IngressAddressSettings,
  IngressBackend,
  IngressCertificate,
  IngressInfo,
  IngressLog,
  IngressLogQuery,
  IngressProxy,
  IngressRequest,
  IngressRoute,
  IngressRoutes,
  IngressSettings,
  PutAcmeSettings,
  PutIngressAddress,
} from "./api/ingress.js";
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
export type {
  PoolInfo,
  PoolMachineInfo,
  PoolMachineState,
  PoolProblem,
  PoolRoutes,
  ProviderSettings,
  PutPool,
  PutPoolSize,
  RemovePoolQuery,
} from "./api/pools.js";
export type {
  ChangesQuery,
  PostDeployment,
  PostProjectCheck,
  PostProjectGrants,
  PostProjectRollback,
  ProjectCheck,
  ProjectDetail,
  ProjectGrants,
  ProjectInfo,
  ProjectLimits,
  ProjectRefusal,
  ProjectResourceKind,
  ProjectResources,
  ProjectRevision,
  ProjectRollback,
  ProjectRoutes,
  Provenance,
  RevisionChanges,
  RevisionFile,
  RevisionService,
  RevisionsQuery,
  RevokedUse,
  ServiceChange,
  SettingChange,
} from "./api/projects.js";
export type { MachineReport, Reports, UnitUsage } from "./api/reports.js";
export type { PutRollingRestart, RollingRestartInfo } from "./api/restarts.js";
export type { PutRollout, RolloutFailure, RolloutInfo, RolloutRevision } from "./api/rollouts.js";
export type {
  JournalQuery,
  JournalSearchQuery,
  RestartQuery,
  RolloutQuery,
  Route,
  Routes,
} from "./api/routes.js";
export type {
  FailedRun,
  JobInputs,
  JobRun,
  JobRuns,
  RunsQuery,
  StoppedRun,
  SucceededRun,
  UnitRun,
} from "./api/runs.js";
export type * from "./api/scaling.js";
export type {
  KeyRotation,
  PutSecretResult,
  RemoveSecretQuery,
  RotationBlocker,
  SecretInfo,
  SecretKey,
  SecretRoutes,
  SecretValue,
} from "./api/secrets.js";
export type { ProjectSource, SourceFile, SourceInfo, SourceQuery } from "./api/sources.js";
export * from "./api/stores.js";
export type { NewToken, PostToken, Role, TokenInfo } from "./api/tokens.js";
export type * from "./api/trust.js";
export type * from "./api/underlay.js";
export type {
  DesiredState,
  Explanation,
  FailureCause,
  JournalEvent,
  JournalLine,
  OneOff,
  PutUnit,
  PutUnitResult,
  Readiness,
  RestartResult,
  UnitDetail,
  UnitInfo,
  UnitProblem,
  UnitStandby,
  UnitStateInfo,
  UnitStatusReport,
} from "./api/units.js";
export type * from "./api/updates.js";
export * from "./api/volumes.js";
export type * from "./api/warnings.js";
export type { BackupClient, RestoreOptions } from "./backups.js";
export { type CallOptions, type Client, createClient } from "./client.js";
export type { Connection, ConnectionOptions, Request, TlsOptions } from "./connection.js";
export type { ContainerClient } from "./containers.js";
export type { DashboardClient } from "./dashboard.js";
export type { DeploymentClient } from "./deployments.js";
export type { DockerSocketClient } from "./docker-socket.js";
export type { FindingCode } from "./doctor/codes.js";
export type { Endpoint } from "./endpoint.js";
export { ClientError } from "./errors.js";
export type { RawExecInput, RawExecOutput } from "./exec-frames.js";
export type { GitClient } from "./git.js";
export type { ImageClient, ProgressOptions } from "./images.js";
export type { IngressClient } from "./ingress.js";
export type { MembershipClient } from "./membership.js";
export type { PoolClient } from "./pools.js";
export type { ProjectClient } from "./projects.js";
export type { ScalingClient } from "./scaling.js";
export type { SecretClient, SecretKind } from "./secrets.js";
export type { StoreClient } from "./stores.js";
export type { TrustClient } from "./trust.js";
export type { UpdateClient } from "./updates.js";
export type { VolumeClient } from "./volumes.js";
