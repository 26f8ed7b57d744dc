import type { DeploymentPlan } from "@flotilla/client";
import type { PreparedFolder } from "@flotilla/deploy/internal";
import { printable } from "../../output/printable.js";
import { checkpointText } from "../../projects/checkpoints.js";
import { changesText } from "../../projects/up/plan-text.js";

/** Explains the treatment of each local path. */
export function pathsText({ pathRows }: PreparedFolder): string {
  return pathRows.map(([verb, path, why]) => `${printable(`${verb} ${path}: ${why}`)}\n`).join("");
}

/** Formats the cluster's plan for a folder. */
export function folderPlanText(name: string, plan: DeploymentPlan): string {
  return `Plan for folder ${name}:\n${changesText(plan)}${checkpointText(plan)}`;
}
