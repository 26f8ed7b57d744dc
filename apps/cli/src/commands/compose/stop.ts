import type { Consequence } from "@flotilla/client";
import { followWork } from "../../projects/deployment/follow.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { submitInTurn } from "../../projects/deployment/submit.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { stopTimeoutOf } from "../../projects/timeout-option.js";
import { failIfUndone } from "../../projects/undone.js";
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
  failIfUndone(invocation.context, await requestStop(invocation, names, options));
}

/** Stops containers. Resolves to the work that is left undone. */
export async function requestStop(
  invocation: Invocation,
  names: readonly string[],
  { timeout }: StopOptions,
): Promise<readonly Consequence[]> {
  const { context } = invocation;
  const stopTimeout = stopTimeoutOf(timeout);
  const project = await projectNameOf(invocation);
  const selection = await readSelection(invocation, names);
  const request = { action: "stop", ...selection, ...stopTimeout } as const;

  const plan = await fetchPlan(context, project, request);
  const stopsNothing = plan.services.length === 0 && plan.containers.length === 0;
  // Only a deployment tells whether an earlier stop is confirmed by now.
  if (stopsNothing && !plan.reaches?.length) {
    printWarnings(context, plan);
    return [];
  }

  await acceptPlan(context, plan);
  const submitted = await submitInTurn(context, project, request);
  const { undone = [] } = await followWork(context, submitted);
  return undone;
}
