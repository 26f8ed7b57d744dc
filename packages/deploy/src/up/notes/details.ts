import type { DeployContext } from "../../context.js";
import { bindRows } from "../../data/bind-rows.js";
import { PROJECT_TERMS } from "../../data/terms.js";
import { deployedServices } from "../../project/deployed-services.js";
import { deploymentsOf } from "../../project/pods.js";
import { findHiddenVariables } from "../hidden-variables.js";
import type { PlannedUp } from "../plan.js";
import type { PlanDetails } from "../project-plan.js";
import type { ReadProject } from "../read-project.js";
import type { UpSettings } from "../settings.js";
import { hiddenVariableRows } from "./hidden-rows.js";
import { platformRows } from "./platform-rows.js";
import { socketRows } from "./socket-rows.js";

/** Explains a plan, with the access that it gives to machines and to Docker's socket. */
export async function detailsOf(
  context: DeployContext,
  { read, plan }: PlannedUp,
  settings: UpSettings,
): Promise<PlanDetails> {
  const { services, data, machines, images } = read;
  const rows = [
    ...bindRows(plan.binds, ({ shown }) => plan.uploads.includes(shown), PROJECT_TERMS),
    // With one machine, an absolute path means what it does under Docker.
    ...(machines.length > 1 ? data.hostPathRows(services) : []),
    ...platformRows(services, images, machines),
    ...(await socketRows(context, services, plan.copy !== undefined)),
    ...hiddenVariableRows(await findHiddenVariables(context.api, read)),
  ];
  const scheduled = deploymentsOf(services).filter(({ timer }) => timer);
  const needed = services
    .flatMap(({ dependencies }) => dependencies)
    .filter(({ state }) => state !== "started");
  return {
    rows,
    scheduled: scheduled.map(({ service }) => service),
    needed: [...new Set(needed.map(({ service }) => service))],
    omitted: omittedServices(read, settings),
    editedPaths: read.outdatedMounts,
  };
}

function omittedServices(
  { project, snapshot, services, orphans }: ReadProject,
  { recreate }: UpSettings,
): string[] {
  const deployed = [...deployedServices(snapshot.units, project.name).keys()];
  if (recreate === false) return deployed;
  // The plan has its own warning for orphans.
  const handled = new Set([...services, ...orphans].map(({ service }) => service));
  return deployed.filter((service) => !handled.has(service));
}
