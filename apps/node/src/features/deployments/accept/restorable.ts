import type { DeploymentPlan, RollbackRequest } from "@flotilla/client";
import { refuseUnaccepted } from "../../../api/acceptance.js";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import type { Deployer } from "./deployer.js";

const PLANNER: Caller = { kind: "local", role: "admin", name: "history" };

/**
 * Plans a rollback that a hint is about to offer. Returns undefined if it would be refused, also
 * for a consequence that its command does not accept.
 */
export async function planIfAccepted(
  deployer: Pick<Deployer, "plan">,
  project: string,
  request: RollbackRequest,
): Promise<DeploymentPlan | undefined> {
  try {
    const plan = await deployer.plan(project, request, PLANNER);
    refuseUnaccepted(plan.consequences, {});
    return plan;
  } catch (error) {
    if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
    return undefined;
  }
}

/** Plans the restore of a revision's checkpoint, and returns the reason if that is refused now. */
export async function whyNotRestorable(
  deployer: Pick<Deployer, "plan">,
  project: string,
  revision: number,
): Promise<string | undefined> {
  try {
    await deployer.plan(project, { action: "rollback", data: true, revision }, PLANNER);
    return undefined;
  } catch (error) {
    if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
    return error.diagnostics?.join("; ") || error.message;
  }
}
