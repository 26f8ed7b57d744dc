/**
 * The parts of `./internal` that load neither Compose nor the builder, for the commands that need neither.
 * This entry point carries no promise: any release may change or remove its names.
 *
 * @module
 */
export { awaitCleanup } from "./await-cleanup.js";
export { localMachine } from "./data/local-machine.js";
export { DeployError } from "./errors.js";
export { implicitBuildArgs, sentContexts } from "./images/build-inputs.js";
export { findCredentials } from "./images/credentials.js";
export { requireDone } from "./pipeline/require-done.js";
export { createdNetworks } from "./project/created-networks.js";
export { externalRestrictions } from "./project/external-networks.js";
export { ifAbsent } from "./project/ownership.js";
export { readPorts } from "./project/published-ports.js";
export { migrateDirectory } from "./project/remembered.js";
export { isForwarded, rememberedOptions } from "./project/remembered-options.js";
export { readSnapshot, type Snapshot } from "./project/snapshot.js";
export { requireSupported } from "./supported-cluster.js";
export type { TransferObserver } from "./transfer.js";
export { accessText, socketRows } from "./up/notes/socket-rows.js";
