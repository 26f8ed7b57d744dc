import type { Context } from "../../command-context.js";
import { pauseWarning } from "../checkpoints.js";
import { printNotices } from "../notices.js";
import { hiddenVariableRows } from "./hidden-variables.js";
import { digestOf } from "./images.js";
import { warnOfUnknownNetworks } from "./networks.js";
import type { UpOptions } from "./options.js";
import { containersText, type ProjectPlan, planText } from "./plan-text.js";
import { platformRows } from "./platform-rows.js";
import { deploymentsOf } from "./pods.js";
import { checkCluster } from "./preflight.js";
import type { ReadProject } from "./read-project.js";
import { socketRows } from "./socket-rows.js";

/** Prints a plan and its warnings. Throws if the cluster cannot run it. */
export async function review(
  context: Context,
  read: ReadProject,
  plan: ProjectPlan,
  options: UpOptions,
): Promise<void> {
  const { project, services, data, stored, machines, images, snapshot } = read;
  const { output } = context;
  printNotices(context, data.conversion.notices);

  // Use the plan's instances, because an autoscaler overrides the count in the file.
  const deployments = deploymentsOf(services).map((deployment) => {
    const planned = plan.services.find(({ service }) => service === deployment.service);
    return { ...deployment, instances: planned?.instances ?? deployment.instances };
  });
  checkCluster(project, deployments, plan.services, {
    machines,
    units: snapshot.units,
    has: ({ kind, name }) => (kind === "volume" ? data.hasVolume(name) : stored.has(kind, name)),
  });
  const changing = plan.services
    .filter(({ action }) => action !== "none")
    .map(({ service }) => service);
  await data.check(changing);
  if (options.start !== false) await data.refuseDockerWriters(changing, read.binds);

  await data.warnOfAnonymousVolumes(services, (image) => digestOf(image, images) !== undefined);
  await data.warnOfSplitPaths(services);
  data.warnOfUnsentPaths(plan.binds);
  const names = services.map(({ service }) => service);
  await warnOfUnknownNetworks(context, project, names);
  if (plan.orphans.length > 0 && !options.removeOrphans) {
    const list = plan.orphans.map(({ service }) => service).join(", ");
    context.warn(`warning: not in the Compose file: ${list}; --remove-orphans removes them`);
  }

  const pathRows = data.hostPathRows(services);
  const platforms = platformRows(services, images, machines);
  const sockets = await socketRows(context, services, plan.copy !== undefined);
  const hidden = await hiddenVariableRows(context, project, services);
  await output.say(planText(plan, deployments, [...pathRows, ...platforms, ...sockets, ...hidden]));

  const pause = pauseWarning(plan);
  if (pause) context.warn(pause);
  if (!options.dryRun) return;
  await output.show(plan, () => `${containersText(plan)}Dry run: nothing was changed.\n`);
}
