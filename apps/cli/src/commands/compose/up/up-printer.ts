import { requested } from "@flotilla/client/internal";
import type { DeployEvent, DeployResult, ProjectPlan } from "@flotilla/deploy";
import { pauseWarning, withShownCheckpoint } from "../../../projects/checkpoints.js";
import { printConsequences } from "../../../projects/deployment/plan.js";
import { warnOfOmittedEdits } from "../../../projects/edits/warnings.js";
import type { Invocation } from "../../../projects/invocation.js";
import type { UpOptions } from "../../../projects/up/options.js";
import { containersText, planText, revisedText } from "../../../projects/up/plan-text.js";
import { summaryText } from "./summary.js";
import { WaitHint } from "./wait-hint.js";

type Planned = Extract<DeployEvent, { type: "planned" }>;

/** Prints the plan and the result of one `up`. */
export class UpPrinter implements Disposable {
  readonly #invocation: Invocation;
  readonly #options: UpOptions;
  #printed: Planned | undefined;
  #hint: WaitHint | undefined;

  constructor(invocation: Invocation, options: UpOptions) {
    this.#invocation = invocation;
    this.#options = options;
  }

  async onEvent(event: DeployEvent): Promise<void> {
    if (event.type === "planned") await this.#printPlan(event);
    else if (event.type === "replanned") await this.#printRevision(event.plan);
    else if (event.type === "progress") this.#hint?.observe(event.deployment);
    else if (event.type === "deployed") await this.#printResult(event.result);
  }

  [Symbol.dispose](): void {
    this.#hint?.[Symbol.dispose]();
  }

  /** Prints a plan, and the edits that it leaves out. */
  async #printPlan(planned: Planned): Promise<void> {
    const { context } = this.#invocation;
    const { plan, details } = planned;
    const shown = await withShownCheckpoint(context.api, plan);
    this.#printed = { ...planned, plan: shown };
    this.#hint = new WaitHint(context, details.needed ?? [], this.#options);

    await context.output.say(planText(shown, details.rows, details.scheduled));
    const pause = pauseWarning(plan);
    if (pause) context.warn(requested(pause));
    if (this.#options.dryRun) {
      printConsequences(context, plan.consequences);
      const text = `${containersText(plan)}Dry run: nothing was changed.\n`;
      await context.output.show(plan, () => text);
    }
    await warnOfOmittedEdits(this.#invocation, details.omitted ?? []);
  }

  /** Prints how the submitted plan differs from the printed one. */
  async #printRevision(revised: ProjectPlan): Promise<void> {
    if (this.#printed === undefined) return;
    const { context } = this.#invocation;
    const { plan, details } = this.#printed;
    const shown = await withShownCheckpoint(context.api, revised);
    await context.output.say(revisedText(plan, shown, details.scheduled));
    const pause = pauseWarning(revised);
    if (pause && pause !== pauseWarning(plan)) context.warn(requested(pause));
  }

  #printResult(result: DeployResult): Promise<void> {
    const { start, wait } = this.#options;
    const text = start === false ? "" : summaryText(result, { wait });
    return this.#invocation.context.output.show(result.plan, () => text);
  }
}
