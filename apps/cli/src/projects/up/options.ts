import type { UpChoices } from "@flotilla/deploy";
import { CliError } from "../../errors.js";
import { boolean, type Environment } from "../../options/global-options.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";
import { timeoutOption } from "../timeout-option.js";
import type { CopyOptions } from "./copy-options.js";
import { copyRequest } from "./copy-options.js";

/** Options of `flotilla compose up`. */
export interface UpOptions extends Omit<UpChoices, "scale" | "limits" | "copy">, CopyOptions {
  readonly deps: boolean;
  readonly dryRun?: boolean;
  readonly quiet?: boolean;
  readonly detach?: boolean;
  readonly scale?: readonly string[];
  readonly waitTimeout?: string;
  readonly timeout?: string;
  readonly abortOnContainerExit?: boolean;
  readonly abortOnContainerFailure?: boolean;
  readonly exitCodeFrom?: string;
}

/** Parses the options. Throws for one that is not valid. */
export function choicesOf(options: UpOptions): UpChoices {
  const limits = checkOptions(options);
  const scale = Object.fromEntries((options.scale ?? []).map(parseScale));
  const defaults = { rerunJobs: false, waitForCertificates: true };
  return { ...defaults, ...options, limits, scale, ...copyRequest(options) };
}

/** Parses `SERVICE=COUNT`. */
function parseScale(assignment: string): [string, number] {
  const [service = "", count = ""] = assignment.split("=");
  return [service, numberOption("--scale", count)];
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
  const isDecided =
    options.wait !== undefined || options.atomic || foregroundOption(options) !== undefined;
  if (!setting || isDecided) return options;
  return { ...options, wait: boolean("FLOTILLA_WAIT", setting) };
}

/** Returns the time limits that the options give. Throws for options that contradict each other. */
export function checkOptions(options: UpOptions): { deadlineMs?: number; stopTimeoutMs?: number } {
  const { waitTimeout, timeout, detach, wait, start, recreate, forceRecreate } = options;
  const foreground = foregroundOption(options);
  const pairs = [
    [foreground, (detach && "--detach") || (wait && "--wait") || (start === false && "--no-start")],
    [foreground, wait === false && "--no-wait"],
    [
      options.atomic && "--atomic",
      foreground || (wait === false && "--no-wait") || (start === false && "--no-start"),
    ],
    [forceRecreate && "--force-recreate", recreate === false && "--no-recreate"],
    [options.imagesFrom && "--images-from", options.build && "--build"],
    [options.imagesFrom && "--images-from", options.pull === "always" && "--pull always"],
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
