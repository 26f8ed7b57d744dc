import type { DeploymentInfo } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { onInterrupt } from "../../local-process/on-interrupt.js";
import { printable } from "../../output/printable.js";
import { type FindUnconfirmed, stopLine } from "../unreachable.js";
import { explainFailure } from "./explain-failure.js";
import { lastLines } from "./last-lines.js";
import { printWarning } from "./plan.js";
import { type ProgressLine, ProgressLines, type ProgressOptions } from "./progress-lines.js";

/** A deployment to follow. */
export interface Followed extends ProgressOptions {
  /** Finds the containers whose stop no machine has confirmed. */
  readonly findUnconfirmed?: FindUnconfirmed;
  /** By service, the paths in place that have changed since its containers started. */
  readonly editedPaths?: ReadonlyMap<string, readonly string[]>;
  /** Gets each state of the deployment, including the last. */
  readonly onProgress?: (state: DeploymentInfo) => void;
}

/** Prints a deployment's progress until it has ended. Rejects with its first failure. */
export async function follow(context: Context, followed: Followed): Promise<DeploymentInfo> {
  const { api, warn } = context;
  const { project, id, action } = followed.deployment;
  using _interruption = onInterrupt(() => {
    warn("Interrupted. The cluster continues the deployment.");
    warn(`  hint: flotilla compose -p ${project} follow shows its progress`);
    warn(`  hint: flotilla compose -p ${project} cancel stops it`);
  });

  // Print the plan's warnings while the user can still cancel. An `up` has shown them with its plan.
  const earlyWarnings = action === "up" ? [] : (followed.plan?.warnings ?? []);
  for (const warning of earlyWarnings) printWarning(context, warning);

  const progress = new ProgressLines(followed);
  let latest = followed.deployment;
  for await (const state of api.deployments.follow(project, id)) {
    latest = state;
    followed.onProgress?.(state);
    for (const line of progress.next(state)) {
      await printProgress(context, line, followed.findUnconfirmed);
    }
  }

  for (const warning of latest.warnings) {
    if (!earlyWarnings.includes(warning)) printWarning(context, warning);
  }
  if (latest.phase !== "done") throw await explainFailure(context, latest, followed.editedPaths);
  return latest;
}

/** Prints a line of progress, followed by the journal lines that explain it. */
async function printProgress(
  { api, output }: Context,
  line: ProgressLine,
  findUnconfirmed: FindUnconfirmed | undefined,
): Promise<void> {
  const text = line.stopped ? await stopLine(line.stopped, findUnconfirmed) : line.text;
  const journal = line.journalOf ? await lastLines(api, line.journalOf, { replaced: false }) : [];
  const journalText = journal.map((entry) => `    ${entry}\n`).join("");
  await output.say(`  ${printable(text)}\n${journalText}`);
}
