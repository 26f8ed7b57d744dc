import type { DeploymentPlan } from "@flotilla/client";
import type { PlanDetails, ProjectPlan } from "@flotilla/deploy";
import { printable } from "../../output/printable.js";
import { checkpointText } from "../../projects/checkpoints.js";
import { changesText } from "../../projects/up/plan-text.js";

/** Explains the treatment of each local path. */
export function pathsText({ rows }: PlanDetails): string {
  return rows.map(([verb, path, why]) => `${printable(`${verb} ${path}: ${why}`)}\n`).join("");
}

/** Formats the plan for a folder. */
export function folderPlanText(name: string, plan: DeploymentPlan | ProjectPlan): string {
  return `Plan for folder ${name}:\n${changesText(plan)}${checkpointText(plan)}`;
}
