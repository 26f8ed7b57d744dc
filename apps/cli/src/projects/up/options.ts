import type { UpRequest } from "@flotilla/client";
import { CliError } from "../../errors.js";
import { boolean, type Environment } from "../../options/global-options.js";
import { spanOption } from "../../options/span-option.js";
import { timeoutOption } from "../timeout-option.js";
import type { CopyOptions } from "./copy.js";
import type { ImageOptions } from "./images.js";

/** Options of `flotilla compose up`. */
export interface UpOptions extends ImageOptions, CopyOptions {
  readonly dryRun?: boolean;
  /** Overrides the file's `x-flotilla.checkpoints` for this deployment. */
  readonly checkpoint?: boolean;
  /** The volumes and paths that this checkpoint leaves out. */
  readonly leaveOut?: readonly string[];
  readonly detach?: boolean;
  /** If false, containers need only start, unless another service waits for more. */
  readonly wait?: boolean;
  readonly deps: boolean;
  /** If false, new and changed containers are left stopped. */
  readonly start?: boolean;
  /** The services that must become healthy or complete. Others need only start. Default: all. */
  readonly awaited?: ReadonlySet<string>;
  /** It starts the dependencies of a one-off command, which must not remove a standby or a backup. */
  readonly keepsProtection?: boolean;
  /** The services whose exit is the result. They run even if they have before, and are not rolled back. */
  readonly watched?: readonly string[];
  readonly forceRecreate?: boolean;
  /** If false, containers that exist are kept even if they differ. */
  readonly recreate?: boolean;
  readonly removeOrphans?: boolean;
  readonly scale?: readonly string[];
  readonly waitTimeout?: string;
  readonly timeout?: string;
  readonly abortOnContainerExit?: boolean;
  readonly abortOnContainerFailure?: boolean;
  readonly exitCodeFrom?: string;
}

/** Returns the option that keeps `up` in the foreground until a container exits, if there is one. */
export function foregroundOption(options: UpOptions): string | undefined {
  if (options.exitCodeFrom !== undefined) return "--exit-code-from";
  if (options.abortOnContainerExit) return "--abort-on-container-exit";
  return options.abortOnContainerFailure ? "--abort-on-container-failure" : undefined;
}

/** Applies `FLOTILLA_WAIT`, unless the command line says whether to wait. */
export function withWaitSetting(options: UpOptions, environment: Environment): UpOptions {
  const setting = environment["FLOTILLA_WAIT"];
  const isDecided = options.wait !== undefined || foregroundOption(options) !== undefined;
  if (!setting || isDecided) return options;
  return { ...options, wait: boolean("FLOTILLA_WAIT", setting) };
}

/** Returns the state that the containers must reach before the deployment is done. */
export function goalOf({ start, awaited, wait }: UpOptions): NonNullable<UpRequest["until"]> {
  if (start === false) return "created";
  return awaited || wait === false ? "started" : "ready";
}

/** Returns the time limits that the options give. Throws for options that contradict each other. */
export function checkOptions(options: UpOptions): { deadlineMs?: number; stopTimeoutMs?: number } {
  const { waitTimeout, timeout, detach, wait, start, recreate, forceRecreate } = options;
  const foreground = foregroundOption(options);
  const pairs = [
    [foreground, (detach && "--detach") || (wait && "--wait") || (start === false && "--no-start")],
    [foreground, wait === false && "--no-wait"],
    [forceRecreate && "--force-recreate", recreate === false && "--no-recreate"],
  ];
  for (const [one, other] of pairs) {
    if (one && other) throw new CliError(`${one} cannot be used with ${other}`, { exitCode: 2 });
  }
  const deadlineMs = waitTimeout === undefined ? 0 : spanOption("--wait-timeout", waitTimeout);
  const stopTimeoutMs = timeoutOption(timeout);
  return {
    // A timer holds at most 24 days.
    ...(deadlineMs > 0 && { deadlineMs: Math.min(Math.ceil(deadlineMs), 2e9) }),
    ...(stopTimeoutMs !== undefined && { stopTimeoutMs }),
  };
}
