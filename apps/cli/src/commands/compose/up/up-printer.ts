import { markPromiseAsHandled } from "node:util";
import type { SubmittedDeployment } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import {
  type DeployEvent,
  deploymentsOf,
  type PlannedUp,
  type ProjectPlan,
  type ReadProject,
  type UpObserver,
  type UpOutcome,
  type UpSettings,
} from "@flotilla/deploy/internal";
import { pauseWarning } from "../../../projects/checkpoints.js";
import { ProgressPrinter } from "../../../projects/deployment/follow.js";
import { warnOfOmittedEdits } from "../../../projects/edits/warnings.js";
import type { Invocation } from "../../../projects/invocation.js";
import { revisedText } from "../../../projects/up/plan-text.js";
import { printPlan } from "./print-plan.js";
import { type Endpoints, printSummary, readEndpoints } from "./summary.js";
import { WaitHint } from "./wait-hint.js";

/** Prints the plan, the progress and the result of one `up`. */
export class UpPrinter implements UpObserver, Disposable {
  readonly #invocation: Invocation;
  readonly #settings: UpSettings;
  #read: ReadProject | undefined;
  #endpoints: Promise<Endpoints> | undefined;
  #progress: ProgressPrinter | undefined;
  #hint: WaitHint | undefined;

  constructor(invocation: Invocation, settings: UpSettings) {
    this.#invocation = invocation;
    this.#settings = settings;
  }

  /** Reads the summary's endpoints during the planning. They are used only if nothing changes. */
  onRead(read: ReadProject): void {
    this.#read = read;
    this.#endpoints = readEndpoints(this.#invocation.context.api, read.services);
    markPromiseAsHandled(this.#endpoints);
  }

  onChecked(planned: PlannedUp): Promise<void> {
    return printPlan(this.#invocation.context, planned, this.#settings.dryRun === true);
  }

  /** Prints how the submitted plan differs from the printed one, and prepares for its progress. */
  async onSubmitted(
    { read, plan: printed }: PlannedUp,
    submitted: SubmittedDeployment,
    revised: ProjectPlan,
  ): Promise<void> {
    const { context } = this.#invocation;
    await context.output.say(revisedText(printed, revised, deploymentsOf(read.services)));
    const pause = pauseWarning(revised);
    if (pause && pause !== pauseWarning(printed)) context.warn(requested(pause));

    const onlyCreates = this.#settings.start === false;
    const editedPaths = read.outdatedMounts;
    this.#hint = new WaitHint(context, read.services, this.#settings);
    this.#progress = new ProgressPrinter(context, { ...submitted, onlyCreates, editedPaths });
  }

  /** Prints the edits that the plan leaves out, and each state of the deployment. */
  async onEvent(event: DeployEvent): Promise<void> {
    if (event.type === "planned" && this.#read !== undefined) {
      await warnOfOmittedEdits(this.#invocation, this.#read, this.#settings);
    } else if (event.type === "progress") {
      this.#hint?.observe(event.deployment);
      await this.#progress?.print(event.deployment);
    }
  }

  /** Throws an error again. If it is the deployment's failure, it is first explained. */
  async rethrow(error: unknown): Promise<never> {
    if (this.#progress === undefined) throw error;
    return this.#progress.rethrow(error);
  }

  /** Prints the summary of an `up` that has succeeded. */
  async printResult({ planned, plan, deployment }: UpOutcome): Promise<void> {
    this[Symbol.dispose]();
    const { context } = this.#invocation;
    const { dryRun, start, wait } = this.#settings;
    if (dryRun) return;
    if (start === false) return context.output.show(plan, () => "");

    const endpoints = deployment === undefined ? this.#endpoints : undefined;
    await printSummary(context, plan, planned.read.services, {
      isLimited: planned.isLimited,
      containers: deployment?.containers ?? [],
      ...(endpoints && { endpoints }),
      wait,
    });
  }

  [Symbol.dispose](): void {
    this.#hint?.[Symbol.dispose]();
    this.#progress?.[Symbol.dispose]();
  }
}
