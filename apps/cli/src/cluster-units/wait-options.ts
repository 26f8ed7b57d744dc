import type { Command } from "commander";
import { numberOption } from "../options/number-option.js";
import { spanOption } from "../options/span-option.js";
import type { WaitOptions } from "./wait.js";

/** The unparsed options of a command that waits. */
export interface GivenWaitOptions {
  readonly block?: boolean;
  readonly wait?: boolean;
  readonly blockAttempts?: string;
  readonly timeout?: string;
}

/** Adds the options of {@link waiting}, plus --no-wait and --no-block. */
export function blocking(command: Command): Command {
  return waiting(command)
    .option("--no-wait", "return without waiting for the result")
    .option("--no-block", "alias of --no-wait, as in fleetctl");
}

/** Adds the options that control how long a command waits. */
export function waiting(command: Command): Command {
  return command
    .option(
      "--wait",
      "wait for the result (the default), and also for global units and slow starts",
    )
    .option(
      "--timeout <span>",
      "time limit such as 90s or 5min, then exit with 124; 0 for none (default: two " +
        "minutes without progress)",
    )
    .option("--block-attempts <n>", "maximum number of polls, half a second apart; 0 for no limit");
}

export function waitOptions(given: GivenWaitOptions): WaitOptions & { readonly block: boolean } {
  const { wait, blockAttempts, timeout } = given;
  const block = given.block !== false && wait !== false;
  return {
    block,
    isThorough: block && wait === true,
    ...(timeout === undefined ? {} : { deadline: deadlineAfter(timeout) }),
    ...(blockAttempts === undefined
      ? {}
      : { attempts: numberOption("--block-attempts", blockAttempts) }),
  };
}

function deadlineAfter(timeout: string): number {
  return performance.now() + (spanOption("--timeout", timeout) || Number.POSITIVE_INFINITY);
}
