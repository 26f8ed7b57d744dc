import type { DeploymentPlan, RemoveRequest } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { muted } from "../muted.js";
import { follow } from "./follow.js";
import { submitInTurn } from "./submit.js";

/** Removes exactly the containers in the plan of an `rm`. Fails if the project has changed since. */
export async function removePlanned(
  context: Context,
  project: string,
  request: RemoveRequest,
  plan: DeploymentPlan,
): Promise<void> {
  const units = plan.containers.map((container) => container.unit);
  const submitted = await submitInTurn(context, project, { ...request, units }, plan.digest);
  await follow(muted(context), submitted);
}
