export { type Clock, systemClock } from "./clock.js";
export { shellExitCode } from "./container/shell-exit-code.js";
export { healthCommand } from "./container/until-healthy.js";
export { createSupervisor } from "./create-supervisor.js";
export type { EmergencyAction } from "./emergency-actions.js";
export { SupervisorError, type SupervisorErrorCode } from "./errors.js";
export { BUILTIN_TARGETS } from "./jobs/builtin.js";
export { DependencyGraph, type GraphUnit } from "./jobs/graph.js";
export type { JobType } from "./jobs/job-type.js";
export type { Relation } from "./jobs/relations.js";
export {
  type PlannedJob,
  planTransaction,
  type RefusalReason,
  type Transaction,
  type TransactionInput,
} from "./jobs/transaction.js";
export type { LocalSupervisor, ServiceControl } from "./local-supervisor.js";
export type { JournalSettings, SupervisorOptions } from "./options.js";
export type * from "./preparation/hook.js";
export type * from "./runtime.js";
export { removeStalePaths } from "./service/cleanup-paths.js";
export { type ServiceEnd, shouldRestart } from "./service/restart.js";
export { machineSize } from "./settings/machine-size.js";
export type * from "./types.js";
export { whyUnsupported } from "./unit-entry.js";
