import type { DeploymentPlan } from "@flotilla/client";
import type { Invocation } from "../invocation.js";
import { warnOfLocalEdits } from "../local-edits.js";
import { readSnapshot } from "../up/cluster-poller.js";

/** Warns of the local edits that the services of a `start` or `restart` plan will not get. */
export async function warnOfEdits(
  invocation: Invocation,
  project: string,
  plan: DeploymentPlan,
): Promise<void> {
  const snapshot = await readSnapshot(invocation.context.api);
  await warnOfLocalEdits(invocation, { project, snapshot, services: plan.services });
}
