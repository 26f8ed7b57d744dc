import { ContainerError, type ContainerErrorCode } from "../errors.js";
import { compatibilityWith, PROTOCOL_VERSION } from "./protocol.js";

/** Why the helper that says `ready` cannot be used; undefined where it can. */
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

/** Why a helper ends instead of being ready. */
export function refusal(reason: string): ContainerError {
  const code = reason.startsWith("in use:") ? "in-use" : "helper-unavailable";
  return new ContainerError(code, reason);
}

/** Those that the helper itself gives. */
const KNOWN_CODES: readonly ContainerErrorCode[] = [
  "exists",
  "not-found",
  "no-process",
  "busy",
  "resources",
];

/** What it answers to a request that failed. */
export function requestError(code: string, message: string): ContainerError {
  const known = KNOWN_CODES.find((candidate) => candidate === code);
  return new ContainerError(known ?? "resources", message);
}
