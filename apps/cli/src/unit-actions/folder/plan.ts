import type { PlanRequest, PlanResult } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { prepareFolder } from "../../folder-plan/prepare.js";
import { isNewWarning, pathsText, planRequestOf, refuseEdits } from "./apply.js";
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

async function requestOf(
  context: Context,
  verb: string,
  directory: string,
  { replace }: { readonly replace: boolean },
): Promise<PlanRequest> {
  if (verb === "start" || verb === "deploy") {
    const prepared = await prepareFolder(context, directory);
    if (verb === "start" && !replace) refuseEdits(directory, prepared);
    await context.output.say(pathsText(prepared));
    return planRequestOf(prepared);
  }

  const members = await membersOf(context.api, directory);
  if (verb === "destroy") return { destroy: members.map(({ name }) => name) };
  const loaded = members.filter(({ desired }) => desired !== "inactive");
  return { units: loaded.map(({ name }) => ({ name, desired: "loaded" })) };
}
