import { markPromiseAsHandled } from "node:util";
import {
  type DeployOptions,
  deployProject,
  type LoadedProject,
  planProject,
  type UpChoices,
} from "@flotilla/deploy";
import { refuseReturned } from "../../../migrate/guard/returned.js";
import { printDeployment } from "../../../projects/deployment/print-deployment.js";
import { type Invocation, loaderOf } from "../../../projects/invocation.js";
import { type ComposeOptions, printLoadWarnings } from "../../../projects/load-project.js";
import { warnOfOtherDirectory } from "../../../projects/source/other-directory.js";
import {
  choicesOf,
  foregroundOption,
  type UpOptions,
  withWaitSetting,
} from "../../../projects/up/options.js";
import type { Watch } from "./until-exit.js";
import { UpPrinter } from "./up-printer.js";

/** `flotilla compose up`. */
export function upCommand(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  const given = withWaitSetting(options, invocation.environment);
  return up(invocation, names, { ...given, rerunJobs: true });
}

/** Deploys services for `up`, `create` or `run`. Nothing changes before the plan is printed. */
export async function up(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
): Promise<void> {
  if (foregroundOption(options) === undefined) return deployAndPrint(invocation, names, options);

  // In the foreground, the deployment only starts the services. A container's exit is the result.
  const { untilExit, watchOf } = await import("./until-exit.js");
  let watch: Watch | undefined;
  await deployAndPrint(invocation, names, options, (loaded) => {
    watch = watchOf(loaded, names, options);
    return { awaited: new Set(), watched: watch.watched };
  });
  if (watch !== undefined && !options.dryRun) await untilExit(invocation, watch, options);
}

/** Calls `@flotilla/deploy`, and prints its events. `choose` adds choices that depend on the files. */
async function deployAndPrint(
  invocation: Invocation,
  names: readonly string[],
  options: UpOptions,
  choose?: (loaded: LoadedProject) => UpChoices,
): Promise<void> {
  const { context, command, environment } = invocation;
  const { quiet, dryRun, from, start } = options;

  // A faulty option is thrown inside the call, so that the cluster learns of the failed `up`.
  const choices = Promise.try(choicesOf, options);
  markPromiseAsHandled(choices);
  const source: DeployOptions = {
    environment,
    name: command.optsWithGlobals<ComposeOptions>().projectName,
    services: names,
    copy: from === undefined ? undefined : { from },
    load: loaderOf(invocation),
    async configure(loaded) {
      const parsed = await choices;
      await printLoadWarnings(loaded.project);
      await warnOfOtherDirectory(invocation, loaded.project);
      await refuseReturned(invocation, loaded.project);
      return { ...parsed, ...choose?.(loaded) };
    },
  };

  using printer = new UpPrinter(invocation, options);
  const run = dryRun ? planProject : deployProject;
  try {
    await printDeployment<unknown>(
      context,
      { quiet, onlyCreates: start === false, onEvent: (event) => printer.onEvent(event) },
      (printing) => run(context.api, { ...source, ...printing }),
    );
  } catch (error) {
    // A faulty option comes before any fault of the files.
    await choices;
    throw error;
  }
}
