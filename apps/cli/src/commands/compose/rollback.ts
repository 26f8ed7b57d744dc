import type { ProjectRollback, SubmittedDeployment } from "@flotilla/client";
import { numberOption } from "../../number-option.js";
import { follow } from "./deployment/follow.js";
import { deploymentsOn, olderManagers, submitInTurn } from "./deployment/submit.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { servicesText } from "./up/plan-text.js";

/** `flotilla compose rollback`. */
export async function rollback(
  invocation: Invocation,
  [given]: readonly (string | undefined)[],
  { detach = false }: { readonly detach?: boolean },
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const body = given === undefined ? {} : { revision: numberOption("REVISION", given) };
  const project = await projectNameOf(invocation);
  if ((await deploymentsOn(api, project)) === undefined) {
    return (await olderManagers()).rollback(context, project, body, detach);
  }
  const submitted = await submitInTurn(context, project, { action: "rollback", ...body });
  const result = resultOf(submitted);
  const { restores, revision } = result;
  if (revision === undefined) {
    await follow(context, submitted);
    return output.show(result, () => `Project ${project} already runs revision ${restores}.\n`);
  }
  const heading = `Restoring revision ${restores} of project ${project} as revision ${revision}\n`;
  await output.say(heading + servicesText(submitted.plan.services));
  if (detach) return output.show(result, () => "");
  await follow(context, submitted);
  const text = `Project ${project} runs revision ${restores} again. The data in volumes was not rolled back.\n`;
  await output.show(result, () => text);
}

function resultOf({ deployment: { revision }, plan }: SubmittedDeployment): ProjectRollback {
  const { services, restores = 0 } = plan;
  const updated = services.flatMap(({ action, replace }) => (action === "update" ? replace : []));
  return {
    restores,
    ...(revision && { revision }),
    rollouts: [...new Set(updated.map((unit) => unit.replace(/@\d+\./, "@.")))],
    created: services.flatMap(({ add }) => add),
    destroyed: services.flatMap(({ remove }) => remove),
  };
}
