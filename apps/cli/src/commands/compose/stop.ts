import { follow } from "../../projects/deployment/follow.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { submitInTurn } from "../../projects/deployment/submit.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { stopTimeoutOf } from "../../projects/timeout-option.js";
import { requireStopped, track, type Unconfirmed } from "../../projects/unreachable.js";
import { readSelection } from "./selection.js";

/** Options of `flotilla compose stop`. */
export interface StopOptions {
  readonly timeout?: string;
}

/** `flotilla compose stop`. */
export async function stop(
  invocation: Invocation,
  names: readonly string[],
  options: StopOptions,
): Promise<void> {
  requireStopped(await requestStop(invocation, names, options));
}

/** Stops containers. Resolves to those that may still run on a machine that is down. */
export async function requestStop(
  invocation: Invocation,
  names: readonly string[],
  { timeout }: StopOptions,
): Promise<Unconfirmed[]> {
  const { context } = invocation;
  const stopTimeout = stopTimeoutOf(timeout);
  const project = await projectNameOf(invocation);
  const selection = await readSelection(invocation, names);
  const request = { action: "stop", ...selection, ...stopTimeout } as const;

  const plan = await fetchPlan(context, project, request);
  const stopsNothing = plan.services.length === 0 && plan.containers.length === 0;
  if (stopsNothing) {
    printWarnings(context, plan);
    return track(context.api, plan.reaches)();
  }

  await acceptPlan(context, plan);
  const submitted = await submitInTurn(context, project, request);
  const findUnconfirmed = track(context.api, submitted.plan.reaches);
  await follow(context, { ...submitted, findUnconfirmed });
  return findUnconfirmed();
}
