import type { DeploymentInfo } from "@flotilla/client";
import { DeployError, followDeployment } from "@flotilla/deploy";
import type { Context } from "../../command-context.js";
import { fromDeployError } from "../../errors.js";
import { onInterrupt } from "../../local-process/on-interrupt.js";
import { printable } from "../../output/printable.js";
import { printingOptions } from "../deploy-context.js";
import { failIfUndone } from "../undone.js";
import { explainFailure } from "./explain-failure.js";
import { lastLines } from "./last-lines.js";
import {
  type ProgressLine,
  ProgressLines,
  type ProgressOptions,
  SLOW_MS,
} from "./progress-lines.js";
import { checkpointUndoText } from "./undo-command.js";

/** A deployment to follow. */
export interface Followed extends ProgressOptions {
  /** By service, the paths in place that have changed since its containers started. */
  readonly editedPaths?: ReadonlyMap<string, readonly string[]> | undefined;
}

/** Prints a deployment's progress until it has ended. Rejects with its first failure, or with its undone work. */
export async function follow(
  context: Context,
  followed: Followed,
  signal?: AbortSignal,
): Promise<DeploymentInfo> {
  const deployment = await followWork(context, followed, signal);
  failIfUndone(context, deployment.undone);
  return deployment;
}

/** Like {@link follow}, for a command that has more to do before it calls `failIfUndone`. */
export async function followWork(
  context: Context,
  followed: Followed,
  signal?: AbortSignal,
): Promise<DeploymentInfo> {
  using printer = new ProgressPrinter(context, followed);
  const options = printingOptions(context, {
    signal,
    onEvent: (event) => (event.type === "progress" ? printer.print(event.deployment) : undefined),
  });
  const { deployment, plan } = followed;
  try {
    return await followDeployment(context.api, deployment, { ...options, plan });
  } catch (error) {
    const isUndone = DeployError.is(error) && error.code === "left-undone";
    return isUndone && error.deployment ? error.deployment : await printer.rethrow(error);
  }
}

/** Prints the states of one deployment. Until it is disposed, Ctrl-C says that the deployment continues. */
export class ProgressPrinter implements Disposable {
  readonly #context: Context;
  readonly #followed: Followed;
  #lines: ProgressLines;
  /** The deployment whose progress it prints. The rollback of an atomic one follows it. */
  #id: string;
  readonly #interruption: Disposable;
  /** Reports the steps that turn out to be slow, if no further state arrives. */
  #slowTimer: NodeJS.Timeout | undefined;

  constructor(context: Context, followed: Followed) {
    const { note } = context;
    const { project } = followed.deployment;
    this.#context = context;
    this.#followed = followed;
    this.#lines = new ProgressLines(followed);
    this.#id = followed.deployment.id;
    this.#interruption = onInterrupt(() => {
      note("Interrupted. The deployment continues.");
      note(`  hint: flotilla compose -p ${project} follow shows its progress`);
      note(`  hint: flotilla compose -p ${project} cancel stops it`);
    });
  }

  /** Prints what has changed since the previous state. */
  async print(state: DeploymentInfo): Promise<void> {
    clearTimeout(this.#slowTimer);
    if (state.id !== this.#id) {
      this.#id = state.id;
      this.#lines = new ProgressLines({ deployment: state });
      await this.#context.output.say("Rolling back, because the deployment is atomic\n");
    }
    await this.#printLines(state);
    // The next write reports a closed output. A timer can fire slightly early.
    const printAgain = (): void => void this.#printLines(state).catch(() => undefined);
    this.#slowTimer = setTimeout(printAgain, SLOW_MS + 100);
    const undo = await checkpointUndoText(this.#context, state);
    if (undo) await this.#context.output.say(undo);
  }

  async #printLines(state: DeploymentInfo): Promise<void> {
    for (const line of this.#lines.next(state)) await printProgress(this.#context, line);
  }

  /** Throws an error again. If it is the deployment's failure, it is first explained. */
  async rethrow(error: unknown): Promise<never> {
    if (!DeployError.is(error) || error.deployment === undefined) throw error;
    if (error.code === "left-undone") throw fromDeployError(error);
    const { editedPaths } = this.#followed;
    throw (
      (await explainFailure(this.#context, error.deployment, editedPaths, error.rollback)) ??
      fromDeployError(error)
    );
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#slowTimer);
    this.#interruption[Symbol.dispose]();
  }
}

/** Prints a line of progress, followed by the journal lines that explain it. */
async function printProgress({ api, output }: Context, line: ProgressLine): Promise<void> {
  const journal = line.journalOf ? await lastLines(api, line.journalOf, { replaced: false }) : [];
  const journalText = journal.map((entry) => `    ${entry}\n`).join("");
  await output.say(`  ${printable(line.text)}\n${journalText}`);
}
