// The access to the machines that a rollback restores. `up` makes the same rows from its converted files.

import { ClientError, type DeploymentPlan, type RevisionFile } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { hostPathsOf, serviceFacts } from "@flotilla/compose/internal";
import { hostPathRows, isTimer, type ServiceFile } from "@flotilla/deploy/internal";
import { socketRows } from "@flotilla/deploy/internal/light";
import { definitionOf } from "@flotilla/deploy/internal/units";
import { containersIn, renderDefinition, repin, serviceIn } from "@flotilla/units/internal";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import { reporting } from "../../output/warnings.js";

/**
 * Returns the plan's rows for the paths of machines and the sockets that a rollback's services mount. It
 * only warns if the cluster cannot tell, because the rollback may have begun.
 */
export async function accessRows(
  context: Context,
  project: string,
  plan: DeploymentPlan,
): Promise<string[][]> {
  try {
    return await readRows(context, project, plan);
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    const what = `the host paths and Docker sockets that revision ${plan.restores} mounts`;
    context.warn(harmless(`warning: cannot list ${what}: ${printable(error.message)}`));
    return [];
  }
}

async function readRows(
  context: Context,
  project: string,
  { services: plans, restores = 0, copy }: DeploymentPlan,
): Promise<string[][]> {
  const { api } = context;
  if (plans.length === 0) return [];
  const files = await api.projects.revisionFiles(project, restores);
  const services = plans
    .flatMap(({ service }) => files.filter((one) => one.service === service && !isTimer(one.unit)))
    .flatMap(containersOf)
    .map((file) => ({ ...file, facts: serviceFacts(file) }));
  return [
    ...(await pathRows(context, project, services)),
    ...(await socketRows(reporting(context), services, copy !== undefined)),
  ];
}

async function pathRows(
  { api }: Context,
  project: string,
  services: readonly ServiceFile[],
): Promise<string[][]> {
  const paths = hostPathsOf(services);
  if (paths.length === 0) return [];
  const [machines, units, states] = await Promise.all([api.machines(), api.units(), api.states()]);
  return hostPathRows(paths, services, { project, machines, units, states });
}

/** Splits the file of a pod. Its containers share its pins, which record the socket that they get. */
function containersOf(file: RevisionFile): ServiceFile[] {
  const pod = definitionOf(file);
  const members = [...containersIn(pod).values()].map((container) => ({
    service: serviceIn(container) ?? file.service,
    unit: container.name,
    content: renderDefinition(repin(container, pod.pins)),
    pod: file,
  }));
  return members.length > 0 ? members : [file];
}
