import { fetchPlan } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { warnOfUnappliedEdits } from "../../projects/edits/warnings.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { stopTimeoutOf } from "../../projects/timeout-option.js";
import { readRestartSelection } from "./selection.js";

/** Options of `flotilla compose restart`. */
export interface RestartOptions {
  readonly timeout?: string;
  readonly deps: boolean;
}

/** `flotilla compose restart`. As in Docker, it applies no changes, and starts stopped containers too. */
export async function restart(
  invocation: Invocation,
  names: readonly string[],
  options: RestartOptions,
): Promise<void> {
  const { context } = invocation;
  const timeout = stopTimeoutOf(options.timeout);
  const project = await projectNameOf(invocation);
  const selection = await readRestartSelection(invocation, names);
  const scope = { ...selection.scope, ...(!options.deps && { restartsAfter: {} }) };
  const request = { action: "restart", ...selection, scope, ...timeout } as const;

  const plan = await fetchPlan(context, project, request);
  if (plan.services.length === 0) return context.note("no container to restart");
  const services = plan.services.map(({ service }) => service);
  await warnOfUnappliedEdits(invocation, "restart", project, services);

  await deploy(context, project, request);
}
