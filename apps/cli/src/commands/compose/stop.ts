import type { LifecycleRequest } from "@flotilla/client";
import { numberOption } from "../../number-option.js";
import { containersOf, oneOffsOf } from "./containers.js";
import { follow } from "./deployment/follow.js";
import { deploymentsOn, olderManagers, submitInTurn } from "./deployment/submit.js";
import type { Invocation } from "./invocation.js";
import { readScope, warnOfOmitted } from "./scope.js";
import { requireStopped, trackContainers, type Unconfirmed } from "./unreachable.js";

/** Parses `--timeout` to milliseconds. */
export function timeoutOption(text: string | undefined): number | undefined {
  // A timer holds at most 24 days.
  return text === undefined ? undefined : Math.min(numberOption("--timeout", text), 2e6) * 1_000;
}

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
  given: readonly string[],
  { timeout }: StopOptions,
): Promise<Unconfirmed[]> {
  const { context } = invocation;
  const { api } = context;
  const timeoutMs = timeoutOption(timeout);
  const targets = await readScope(invocation, given);
  const { project, services, snapshot, names } = targets;
  warnOfOmitted(invocation, targets);
  if (targets.isEmpty) return [];
  const oneOffs = oneOffsOf(targets, names);
  const containers = [...containersOf(services, snapshot), ...oneOffs];
  const findUnconfirmed = await trackContainers(api, containers);
  if ((await deploymentsOn(api, project)) === undefined) {
    await (await olderManagers()).stopServices(context, targets, names, timeoutMs, findUnconfirmed);
  } else if (services.length + oneOffs.length > 0) {
    const request = { action: "stop", ...selection(names, timeoutMs) } as const;
    await follow(context, { ...(await submitInTurn(context, project, request)), findUnconfirmed });
  }
  return findUnconfirmed();
}

/** Returns the fields of a request for these services, or for all if none is named. */
export function selection(
  names: readonly string[],
  stopTimeoutMs: number | undefined,
): Omit<LifecycleRequest, "action"> {
  return {
    ...(names.length > 0 && { services: names }),
    ...(stopTimeoutMs !== undefined && { stopTimeoutMs }),
  };
}
