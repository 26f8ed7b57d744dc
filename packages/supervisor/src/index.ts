export type { Clock } from "./clock.js";
export { createSupervisor } from "./create-supervisor.js";
export type { EmergencyAction } from "./emergency-actions.js";
export { SupervisorError, type SupervisorErrorCode } from "./errors.js";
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
export type * from "./types.js";
