import { requested } from "@flotilla/client/internal";
import { findHiddenVariables, type PlannedUp, plannedDeployments } from "@flotilla/deploy/internal";
import type { Context } from "../../../command-context.js";
import { pauseWarning } from "../../../projects/checkpoints.js";
import { printConsequences } from "../../../projects/deployment/plan.js";
import { hiddenVariableRows } from "../../../projects/up/hidden-variables.js";
import { containersText, planText } from "../../../projects/up/plan-text.js";
import { platformRows } from "../../../projects/up/platform-rows.js";
import { socketRows } from "../../../projects/up/socket-rows.js";

/** Prints a plan, with the access that it gives to machines and to Docker's socket. */
export async function printPlan(
  context: Context,
  { read, plan }: PlannedUp,
  isDryRun: boolean,
): Promise<void> {
  const { services, data, machines, images } = read;
  const { output } = context;
  const deployments = plannedDeployments(read, plan);
  const pathRows = data.hostPathRows(services);
  const platforms = platformRows(services, images, machines);
  const sockets = await socketRows(context, services, plan.copy !== undefined);
  const hidden = hiddenVariableRows(await findHiddenVariables(context.api, read));
  await output.say(planText(plan, deployments, [...pathRows, ...platforms, ...sockets, ...hidden]));

  const pause = pauseWarning(plan);
  if (pause) context.warn(requested(pause));
  if (!isDryRun) return;
  printConsequences(context, plan.consequences);
  await output.show(plan, () => `${containersText(plan)}Dry run: nothing was changed.\n`);
}
