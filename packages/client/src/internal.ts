// What Flotilla's own packages share. It is no public API: any release may change it.

export { MACHINE_FACT_PREFIX, type Pins, splitPins, withPins } from "@flotilla/internal/compose";
export { CA_HEADER, caGeneration, RENEWAL_STATEMENT } from "./api/ca-rotation.js";
export { HEARTBEAT_MS, HEARTBEAT_OPTION, SILENCE_MS } from "./api/heartbeat.js";
export { INGRESS_UNIT } from "./api/ingress.js";
export { POOL_MACHINES_MAX } from "./api/pools.js";
export { PROJECT_RESOURCE_KINDS } from "./api/projects.js";
export { API_PREFIX } from "./api/routes.js";
export { SOURCE_LIMITS } from "./api/sources.js";
export { backendVariables, RESTORE_HEADER } from "./backups.js";
export { Client } from "./client.js";
export { composeCommand } from "./compose-command.js";
export { Connection, readText, STALE_HEADER } from "./connection.js";
export { Consent } from "./consent.js";
export {
  acceptOptions,
  consequence,
  describeRefusal,
  unaccepted,
} from "./consequences.js";
export { watchPeer } from "./containers.js";
export { isActiveDeployment } from "./deployments.js";
export { isAcceptable, isPast } from "./doctor/acceptance.js";
export { machineDown, noQuorum, unitDown } from "./doctor/causes.js";
export { FINDING_CODES } from "./doctor/codes.js";
export { type DiagnosisInput, diagnose } from "./doctor/diagnose.js";
export { decodeExecFrames, EXEC_FRAMES, encodeExecMessage } from "./exec-frames.js";
export { openExec } from "./exec-stream.js";
export { isConnectionLost } from "./follow-run.js";
export { watchConnection } from "./heartbeat.js";
export { HIDDEN, HIDDEN_SECTION, hasHiddenValues } from "./hidden-values.js";
export { readOutcome } from "./images.js";
export { batchesInOrder } from "./in-order.js";
export { withJournalEvent } from "./journal-events.js";
export { readLineBatches, readLines } from "./lines.js";
export { managerWithout } from "./managers.js";
export { oneOffSection } from "./one-offs.js";
export { repeatIfInterrupted, withRetries } from "./outages.js";
export { isOvertaken, QueueTicket } from "./queue-ticket.js";
export { isActiveRollout } from "./rollouts.js";
export { type MountingUnit, secondWriter } from "./second-writer.js";
export { type SocketReader, socketReaders } from "./socket-readers.js";
export { describeUndone, missedBy, missedRequests, unconfirmedStops } from "./undone.js";
export { failedUpdateHint } from "./updates.js";
export { harmless, requested, reworded } from "./warnings.js";
