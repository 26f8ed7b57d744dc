import { ContainerError, type ContainerErrorCode } from "../errors.js";
import { compatibilityWith, PROTOCOL_VERSION } from "./protocol.js";

/** Returns an error if the version in the helper's `ready` message is incompatible. */
export function versionError([version, pid, oldestDaemon]: readonly number[]):
  | ContainerError
  | undefined {
  const compatibility = compatibilityWith(version ?? 0, oldestDaemon);
  if (compatibility === "compatible") return undefined;
  const versions = `the helper (PID ${pid}) speaks protocol ${version}, this release ${PROTOCOL_VERSION}`;
  if (compatibility === "too-old") return new ContainerError("helper-unavailable", versions);
  return new ContainerError(
    "helper-too-new",
    `cannot adopt the running units: ${versions}; start the newer release again, or stop its ` +
      "units before you downgrade",
  );
}

/** Converts the helper's `refused` message to an error. */
export function refusal(reason: string): ContainerError {
  const code = reason.startsWith("in use:") ? "in-use" : "helper-unavailable";
  return new ContainerError(code, reason);
}

/** The error codes that the helper sends. */
const KNOWN_CODES: readonly ContainerErrorCode[] = [
  "exists",
  "not-found",
  "no-process",
  "busy",
  "resources",
];

/** Converts the reply to a failed request to an error. */
export function requestError(code: string, message: string): ContainerError {
  const known = KNOWN_CODES.find((candidate) => candidate === code);
  return new ContainerError(known ?? "resources", message);
}
