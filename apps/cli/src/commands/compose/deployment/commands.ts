import type { DeploymentInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { shortTime } from "../../../output/times.js";
import { follow } from "../../../projects/deployment/follow.js";
import { type Invocation, projectNameOf } from "../../../projects/invocation.js";

/** `flotilla compose follow`. It exits as the command that submitted the deployment would have. */
export async function followDeployment(invocation: Invocation): Promise<void> {
  const { context } = invocation;
  const deployment = await newest(invocation);
  await context.output.say(`Following ${describe(deployment)}\n`);
  const result = await follow(context, { deployment });
  await context.output.show(
    result,
    () => `The ${result.action} of project ${result.project} is done.\n`,
  );
}

/** `flotilla compose cancel`. */
export async function cancelDeployment(invocation: Invocation): Promise<void> {
  const { api, output } = invocation.context;
  const found = await newest(invocation);
  const result = await api.deployments.cancel(found.project, found.id);
  await output.show(result, () =>
    isActiveDeployment(found) && result.phase === "cancelled"
      ? `Cancelled ${describe(result)}. Rolling updates that have begun continue.\n`
      : `Project ${result.project} has no deployment in progress.\n`,
  );
}

async function newest(invocation: Invocation): Promise<DeploymentInfo> {
  const project = await projectNameOf(invocation);
  const found = (await invocation.context.api.deployments.list(project)).at(-1);
  if (found !== undefined) return found;
  throw new CliError(`project ${project} has no deployment`, {
    code: "not-found",
    hint: "flotilla compose ls lists the projects",
  });
}

function describe({ action, author, at }: DeploymentInfo): string {
  return printable(`the ${action} that ${author} began at ${shortTime(at)}`);
}
