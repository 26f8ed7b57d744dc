// The times for which Docker may stay silent. A hung daemon must not keep the sites down for ever.
import { CliError } from "../../errors.js";
import type { DaemonSettings } from "./daemon-settings.js";
import type { DockerContainer } from "./types.js";

/** The limits on silence, in milliseconds. A transfer may take any time while its bytes flow. */
export interface SilenceLimits {
  /** For a request that only reads Docker's records. */
  readonly readMs: number;
  /** For a change, such as one of many starts on a small server. */
  readonly changeMs: number;
  /** For work that grows with the data. Docker writes a whole image to its disk before it sends any. */
  readonly bulkMs: number;
}

export const SILENCE_LIMITS: SilenceLimits = {
  readMs: 120_000,
  changeMs: 300_000,
  bulkMs: 1_800_000,
};

const BULK_PATH =
  /^\/(?:commit|images\/(?:create|load|.+\/(?:get|history))|containers\/.+\/(?:archive|changes|export)|system\/df)$/;
const DEFAULT_GRACE_SECONDS = 10;

/** Returns the time for which Docker may stay silent during a request. */
export function silenceLimitOf(method: string, path: string, limits: SilenceLimits): number {
  if (BULK_PATH.test(path)) return limits.bulkMs;
  return method === "GET" ? limits.readMs : limits.changeMs;
}

/** Returns the time that Docker gives a container to stop. An unlimited one gets that of bulk work. */
export function graceMsOf({ Config }: DockerContainer, settings: DaemonSettings = {}): number {
  const seconds = Config.StopTimeout ?? settings["default-stop-timeout"] ?? DEFAULT_GRACE_SECONDS;
  return seconds < 0 ? SILENCE_LIMITS.bulkMs : seconds * 1_000;
}

/** Returns the error for a request or a program that has exceeded its limit. Docker may still do its work. */
export function silenceError(operation: string, limitMs: number): CliError {
  return new CliError(`Docker has been silent for ${limitMs / 1_000} s during ${operation}`, {
    code: "docker-unreachable",
    hint: "see whether docker ps answers, restart Docker if not, and run the command again",
  });
}
