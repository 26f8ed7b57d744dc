import type { PlanRequest, PlanResult } from "@flotilla/client";
import {
  DEPLOY,
  deployRequest,
  folderDataInDocker,
  placementRequest,
  prepareFolder,
  refuseEdits,
  startRequest,
} from "@flotilla/deploy/internal";
import { requireSupported } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { deployContext } from "../../projects/deploy-context.js";
import { printConsequences } from "../../projects/deployment/plan.js";
import { folderPlanText, pathsText } from "./plan-text.js";
import { membersOf } from "./stop.js";

/** Simulates `start`, `deploy`, `stop` or `destroy` of a folder. */
export async function planFolder(
  context: Context,
  verb: string,
  directory: string,
  options: { readonly replace: boolean },
): Promise<{ readonly request: PlanRequest; readonly result: PlanResult }> {
  const request = await requestOf(context, verb, directory, options);
  const result = await context.api.plan(request);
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

async function requestOf(
  context: Context,
  verb: string,
  directory: string,
  { replace }: { readonly replace: boolean },
): Promise<PlanRequest> {
  if (verb === "start" || verb === "deploy") {
    requireSupported(await context.api.machines(), `deploy ${directory}`);
    const prepared = await prepareFolder(deployContext(context), directory, {
      replace: replace || verb === "deploy",
    });
    if (verb === "start" && !replace) refuseEdits(directory, prepared);
    const up = verb === "start" ? startRequest(prepared) : deployRequest(prepared, DEPLOY);
    const plan = await context.api.deployments.plan(prepared.name, up);
    await context.output.say(pathsText(prepared) + folderPlanText(prepared.name, plan));
    const inDocker = await folderDataInDocker(context.api, directory, prepared);
    printConsequences(context, [
      ...(plan.consequences ?? []),
      ...prepared.consequences,
      ...inDocker,
    ]);
    return placementRequest(prepared);
  }

  const members = await membersOf(context.api, directory);
  if (verb === "destroy") return { destroy: members.map(({ name }) => name) };
  const loaded = members.filter(({ desired }) => desired !== "inactive");
  return { units: loaded.map(({ name }) => ({ name, desired: "loaded" })) };
}
