import type { DeploymentPlan, RollbackRequest } from "@flotilla/client";
import { planIfAccepted } from "../accept/restorable.js";
import { isChange } from "../plan/task-services.js";
import type { TaskRecord } from "../records.js";
import { reopenHint } from "../reverts/opened-route.js";
import { wayBackHint } from "../reverts/refuse-revert.js";
import type { DeploymentControllerOptions } from "./options.js";

/**
 * Asks the rollback's planner about each hint that offers a rollback. The offer stays only if that
 * rollback is accepted as it is written, and gives the failed service another version.
 */
export async function withPlannedWaysBack(
  project: string,
  tasks: readonly TaskRecord[],
  { deployer }: Pick<DeploymentControllerOptions, "deployer">,
): Promise<TaskRecord[]> {
  const offers: [hint: string, request: RollbackRequest][] = [
    [wayBackHint(project), { action: "rollback" }],
    [reopenHint(project), { action: "rollback", revertProtection: true }],
  ];
  const withoutOffer = `choose a revision to roll back to from flotilla compose -p ${project} history`;

  const checked = [...tasks];
  for (const [offer, request] of offers) {
    if (!tasks.some(({ failure }) => failure?.hint?.includes(offer))) continue;
    // No error of the planner may keep the deployment from ending.
    const plan = await planIfAccepted(deployer, project, request).catch(() => undefined);

    for (const [index, task] of checked.entries()) {
      const { service, failure } = task;
      if (!failure?.hint?.includes(offer) || (plan && changes(plan, service))) continue;
      const hint = failure.hint.replace(offer, withoutOffer);
      checked[index] = { ...task, failure: { ...failure, hint } };
    }
  }
  return checked;
}

/** A task without a service, such as a revert, stands for any. */
function changes({ services }: DeploymentPlan, failed: string): boolean {
  return services.some(
    ({ service, action }) => (failed === "" || service === failed) && isChange({ action }),
  );
}
