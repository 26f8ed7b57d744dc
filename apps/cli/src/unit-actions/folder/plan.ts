import type { PlanRequest } from "@flotilla/client";
import { type FolderChoices, type FolderPreview, planFolder as preview } from "@flotilla/deploy";
import type { Context } from "../../command-context.js";
import { printConsequences } from "../../projects/deployment/plan.js";
import { printDeployment } from "../../projects/deployment/print-deployment.js";
import { folderPlanText, pathsText } from "./plan-text.js";
import { membersOf } from "./stop.js";

type Simulation = FolderPreview["placement"];

/** Simulates `start`, `deploy`, `stop` or `destroy` of a folder. */
export async function planFolder(
  context: Context,
  verb: string,
  directory: string,
  { replace }: { readonly replace: boolean },
): Promise<Simulation> {
  const startMode = replace ? "replace" : "start";
  const { request, result } =
    verb === "start" || verb === "deploy"
      ? await printPlan(context, { directory, mode: verb === "start" ? startMode : "deploy" })
      : await simulateStop(context, verb, directory);
  const units = result.units.map((unit) => ({
    ...unit,
    warnings: unit.warnings.filter(isNewWarning),
  }));
  return { request, result: { ...result, units } };
}

/** The warnings about lines were printed when the folder was read, with the right files. */
function isNewWarning(warning: string): boolean {
  return !/^\S+:\d+:\d+: /.test(warning);
}

async function printPlan(context: Context, choices: FolderChoices): Promise<Simulation> {
  const plan = await printDeployment(
    context,
    {
      async onEvent(event) {
        if (event.type === "planned") await context.output.say(pathsText(event.details));
      },
    },
    (printing) => preview(context.api, { ...choices, ...printing }),
  );
  await context.output.say(folderPlanText(plan.project, plan));
  printConsequences(context, plan.consequences);
  return plan.placement;
}

async function simulateStop(
  { api }: Context,
  verb: string,
  directory: string,
): Promise<Simulation> {
  const members = await membersOf(api, directory);
  const loaded = members.filter(({ desired }) => desired !== "inactive");
  const request: PlanRequest =
    verb === "destroy"
      ? { destroy: members.map(({ name }) => name) }
      : { units: loaded.map(({ name }) => ({ name, desired: "loaded" })) };
  return { request, result: await api.plan(request) };
}
