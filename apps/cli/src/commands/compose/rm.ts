import type { RemoveRequest } from "@flotilla/client";
import { confirm } from "../../input/confirm.js";
import { printable } from "../../output/printable.js";
import { shownName } from "../../projects/deployed.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { removePlanned } from "../../projects/deployment/remove-planned.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { failIfUndone } from "../../projects/undone.js";
import { readSelection } from "./selection.js";
import { requestStop } from "./stop.js";

/** Options of `flotilla compose rm`. */
export interface RmOptions {
  readonly force?: boolean;
  readonly stop?: boolean;
  readonly volumes?: boolean;
}

/** `flotilla compose rm`. */
export async function rm(
  invocation: Invocation,
  given: readonly string[],
  options: RmOptions,
): Promise<void> {
  const { context } = invocation;
  const { output, note } = context;
  const unstopped = options.stop ? await requestStop(invocation, given, {}) : [];
  const project = await projectNameOf(invocation);
  const selection = await readSelection(invocation, given);
  const request: RemoveRequest = {
    action: "rm",
    ...selection,
    ...(options.volumes && { volumes: true }),
  };

  const plan = await fetchPlan(context, project, request);
  printWarnings(context, plan);
  const { containers } = plan;
  if (containers.length === 0) {
    if (plan.undone === undefined) note("No stopped containers");
    return failIfUndone(context, [...unstopped, ...(plan.undone ?? [])]);
  }

  const shown = [...new Set(containers.map((container) => printable(shownName(container))))];
  await output.say(`Going to remove ${shown.join(", ")}\n`);
  const hasAnswered = await acceptPlan(context, plan);
  if (!options.force && !hasAnswered && !(await confirm())) return failIfUndone(context, unstopped);

  const undone = await removePlanned(context, project, request, plan);
  for (const name of shown) await output.say(`  ${name}: removed\n`);
  failIfUndone(context, [...unstopped, ...undone]);
}
