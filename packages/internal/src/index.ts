export {
  type Advertiser,
  CAPABILITIES,
  type Capability,
  hasCapability,
} from "./capabilities.js";
export { withoutColours } from "./colours.js";
export { concurrently } from "./concurrently.js";
export { isDataPath, isTemporaryPath } from "./data-paths.js";
export { decodeText } from "./decode-text.js";
export { isWithin } from "./is-within.js";
export { MASKED_KERNEL_PATHS, READONLY_KERNEL_PATHS } from "./kernel-paths.js";
export {
  ARGUMENT_BYTES_MAX,
  BODY_BYTES_MAX,
  INSTANCES_MAX,
  RECORD_BYTES_MAX,
  SECRET_BYTES_MAX,
  SERVICES_MAX,
  UNIT_FILE_BYTES_MAX,
} from "./limits.js";
export { findOutdatedMachines, isOutdated, OLDEST_RELEASE } from "./oldest-release.js";
export { printable } from "./printable.js";
export { neighbourOf, tcpConnections } from "./proc-net.js";
export { shellWord } from "./shell-word.js";
export { abortable, sleep } from "./signals.js";

/** Returns an error's message, or the text of any other thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Tells whether a value is one of some members of its union. The compiler checks each of them. */
export function isOneOf<Union extends string, const Member extends Union>(
  value: Union | undefined,
  members: readonly Member[],
): value is Member {
  return (members as readonly unknown[]).includes(value);
}
