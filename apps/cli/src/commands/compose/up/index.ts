import { reportFailure, runUp, type Up } from "@flotilla/deploy/internal";
import { interruptibly } from "../../../local-process/on-interrupt.js";
import { refuseReturned } from "../../../migrate/guard/returned.js";
import { deployContext } from "../../../projects/deploy-context.js";
import { type Invocation, loadWithSelection, projectNameOf } from "../../../projects/invocation.js";
import { warnOfOtherDirectory } from "../../../projects/source/other-directory.js";
import {
  foregroundOption,
  settingsOf,
  type UpOptions,
  withWaitSetting,
} from "../../../projects/up/options.js";
import { UpPrinter } from "./up-printer.js";

/** `flotilla compose up`. */
export function upCommand(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  return up(
    invocation,
    names,
    withWaitSetting({ ...options, named: names }, invocation.environment),
  );
}

/** Deploys services for `up`, `create` or `run`. Nothing changes before the plan is printed. */
export async function up(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  const parsed = await parse(invocation, names, options);
  if (foregroundOption(options) === undefined) return runAndPrint(invocation, parsed, options);

  // In the foreground, the deployment only starts the services. A container's exit is the result.
  const { untilExit } = await import("./until-exit.js");
  return untilExit(invocation, parsed.selection, options, (watched) => {
    const settings = { ...parsed.settings, awaited: new Set<string>(), watched };
    return runAndPrint(invocation, { ...parsed, settings }, options);
  });
}

/** Parses the options and loads the Compose files. */
async function parse(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<Up> {
  const beganMs = performance.now();
  try {
    const settings = settingsOf(options);
    const selection = await loadWithSelection(invocation, names);
    await warnOfOtherDirectory(invocation, selection.project);
    await refuseReturned(invocation, selection.project);
    return { selection, settings, beganMs };
  } catch (error) {
    const findProject = (): Promise<string> => projectNameOf(invocation);
    const failed = { findProject, services: names, from: options.from, error };
    if (!options.dryRun) await reportFailure(invocation.context, failed);
    throw error;
  }
}

/** Runs the steps of `@flotilla/deploy`, and prints their events and their result. */
async function runAndPrint(
  invocation: Invocation,
  parsed: Up,
  { quiet }: UpOptions,
): Promise<void> {
  const { context, environment } = invocation;
  using printer = new UpPrinter(invocation, parsed.settings);
  const running = interruptibly((signal) => {
    const steps = deployContext(context, {
      signal,
      quiet,
      onEvent: (event) => printer.onEvent(event),
    });
    return runUp({ ...steps, environment }, { ...parsed, observer: printer });
  });
  const outcome = await running.catch((error: unknown) => printer.rethrow(error));
  await printer.printResult(outcome);
}
