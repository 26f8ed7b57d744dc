import type { UpdatePolicy } from "@flotilla/client";
import type { Command } from "commander";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";

/** The options that {@link withPolicy} adds. */
export interface PolicyOptions {
  readonly channel: string;
  readonly selector?: readonly string[];
  readonly groupBy?: string;
  readonly canaries?: string;
  readonly atOnce?: string;
  readonly window?: readonly string[];
  readonly rejoinWithin?: string;
  readonly healthyFor?: string;
  readonly timeout?: string;
}

/** The newest format of stored data that this release reads. */
export const STORED_FORMAT = 1;

const collect = (value: string, earlier: string[] = []): string[] => [...earlier, value];

/** Adds the options of a policy. The cluster has their defaults. */
export function withPolicy(command: Command): Command {
  return command
    .option("--channel <name>", "update machines with this update-channel metadata", "stable")
    .option(
      "--selector <key=value>",
      "update only machines with this metadata; repeatable",
      collect,
    )
    .option("--group-by <key>", "finish each value of this metadata key before the next")
    .option(
      "--canaries <number>",
      "machines that must succeed before any other begins (default: 1)",
    )
    .option("--at-once <number>", "maximum number of machines to update concurrently (default: 1)")
    .option(
      "--window <period>",
      "begin machines only in [DAY ]HH:MM-HH:MM, UTC; repeatable",
      collect,
    )
    .option(
      "--rejoin-within <time>",
      "roll a machine back if it has not rejoined by then (default: 30s)",
    )
    .option(
      "--healthy-for <time>",
      "time for which a machine and its units must be healthy (default: 10s)",
    )
    .option("--timeout <time>", "longest time for one machine (default: 10min)");
}

/** Returns the settings that the options name. An empty value removes a selector, a grouping or a window. */
export function policyOf(options: PolicyOptions): UpdatePolicy {
  const { channel, selector, groupBy, canaries, atOnce, window } = options;
  const { rejoinWithin, healthyFor, timeout } = options;
  return {
    channel,
    ...(selector && { selector: Object.fromEntries(selector.filter(Boolean).map(pairOf)) }),
    ...(groupBy !== undefined && { groupBy }),
    ...(canaries !== undefined && { canaries: numberOption("--canaries", canaries) }),
    ...(atOnce !== undefined && { concurrency: numberOption("--at-once", atOnce, 1) }),
    ...(window && { windows: window.filter(Boolean) }),
    ...(rejoinWithin !== undefined && { rejoinMs: spanOption("--rejoin-within", rejoinWithin) }),
    ...(healthyFor !== undefined && { healthyMs: spanOption("--healthy-for", healthyFor) }),
    ...(timeout !== undefined && { timeoutMs: spanOption("--timeout", timeout) }),
  };
}

function pairOf(text: string): readonly [string, string] {
  const [, key, value] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (key !== undefined && value !== undefined) return [key, value];
  throw new CliError(`--selector: "${text}" must be KEY=VALUE`, { exitCode: 2 });
}
