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
  readonly canaries: string;
  readonly atOnce: string;
  readonly window?: readonly string[];
  readonly rejoinWithin: string;
  readonly healthyFor: string;
  readonly timeout: string;
}

/** The newest format of stored data that this release reads. */
export const STORED_FORMAT = 1;

const collect = (value: string, earlier: string[] = []): string[] => [...earlier, value];

export function withPolicy(command: Command): Command {
  return command
    .option("--channel <name>", "update machines with this update-channel metadata", "stable")
    .option(
      "--selector <key=value>",
      "update only machines with this metadata; repeatable",
      collect,
    )
    .option("--group-by <key>", "finish each value of this metadata key before the next")
    .option("--canaries <number>", "machines that must succeed before any other begins", "1")
    .option("--at-once <number>", "maximum number of machines to update concurrently", "1")
    .option(
      "--window <period>",
      "begin machines only in [DAY ]HH:MM-HH:MM, UTC; repeatable",
      collect,
    )
    .option("--rejoin-within <time>", "roll a machine back if it has not rejoined by then", "30s")
    .option("--healthy-for <time>", "time for which a machine and its units must be healthy", "10s")
    .option("--timeout <time>", "longest time for one machine", "10min");
}

export function policyOf(options: PolicyOptions): UpdatePolicy {
  const pairs = (options.selector ?? []).map((text) => {
    const [, key, value] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    if (key !== undefined && value !== undefined) return [key, value] as const;
    throw new CliError(`--selector: "${text}" must be KEY=VALUE`, { exitCode: 2 });
  });
  return {
    channel: options.channel,
    selector: Object.fromEntries(pairs),
    ...(options.groupBy !== undefined && { groupBy: options.groupBy }),
    canaries: numberOption("--canaries", options.canaries),
    concurrency: numberOption("--at-once", options.atOnce, 1),
    windows: options.window ?? [],
    rejoinMs: spanOption("--rejoin-within", options.rejoinWithin),
    healthyMs: spanOption("--healthy-for", options.healthyFor),
    timeoutMs: spanOption("--timeout", options.timeout),
  };
}
