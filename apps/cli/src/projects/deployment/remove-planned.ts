import type { Consequence, DeploymentPlan, RemoveRequest } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { muted } from "../muted.js";
import { followWork } from "./follow.js";
import { submitInTurn } from "./submit.js";

/**
 * Removes exactly the containers in the plan of an `rm`, and returns the work that is left undone. Fails if
 * the project has changed since.
 */
export async function removePlanned(
  context: Context,
  project: string,
  request: RemoveRequest,
  plan: DeploymentPlan,
): Promise<Consequence[]> {
  const units = plan.containers.map((container) => container.unit);
  const submitted = await submitInTurn(context, project, { ...request, units }, plan.digest);
  const { undone = [] } = await followWork(muted(context), submitted);
  return [...(plan.undone ?? []), ...undone];
}
