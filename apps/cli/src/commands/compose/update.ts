import type { ImageCheck } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { type DeployEvent, type ProjectPlan, updateProject } from "@flotilla/deploy";
import { familiarReference, parseReference } from "@flotilla/image/reference";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";
import {
  checkpointText,
  dataRows,
  pauseWarning,
  withShownCheckpoint,
} from "../../projects/checkpoints.js";
import { printConsequences } from "../../projects/deployment/plan.js";
import { printDeployment } from "../../projects/deployment/print-deployment.js";
import { undoLines } from "../../projects/deployment/undo-command.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";

/** Options of `flotilla compose update`. */
export interface UpdateOptions {
  readonly dryRun?: boolean;
  readonly checkpoint: boolean;
  readonly leaveOut?: readonly string[];
}

/** `flotilla compose update`. The cluster decides what is newer, and reads no file of the caller's. */
export async function update(
  invocation: Invocation,
  services: readonly string[],
  options: UpdateOptions,
): Promise<void> {
  const { context, environment } = invocation;
  const { api, output } = context;
  const project = await projectNameOf(invocation);
  const { dryRun, checkpoint, leaveOut } = options;
  const choices = { project, services, environment, dryRun, checkpoint, leaveOut };
  const { images, plan, deployment } = await printDeployment(
    context,
    { onEvent: (event) => printEvent(context, project, event) },
    (printing) => updateProject(api, { ...choices, ...printing }),
  );

  if (plan === undefined) {
    return output.show({ project, images }, () => `Project ${project} has no newer images.\n`);
  }
  if (deployment === undefined) {
    printConsequences(context, plan.consequences);
    return output.show({ project, images, plan }, () => "");
  }
  const { revision, checkpointOf } = deployment;
  const lines = [
    `Project ${project} is updated.`,
    ...(await undoLines(context, deployment, () => "To undo it")),
  ];
  await output.show({ project, images, revision, checkpointOf }, () => `${lines.join("\n")}\n`);
}

/** Prints the checked images, and the plan. */
async function printEvent(context: Context, project: string, event: DeployEvent): Promise<void> {
  const { output } = context;
  if (event.type === "images-checked") {
    await output.say(`Images of project ${project}:\n${dataRows(event.images.map(imageRow))}`);
  } else if (event.type === "planned") {
    const shown = await withShownCheckpoint(context.api, event.plan);
    await output.say(restartsText(shown) + checkpointText(shown));
    const pause = pauseWarning(event.plan);
    if (pause !== undefined) context.warn(requested(pause));
  }
}

function imageRow(image: ImageCheck): string[] {
  const { reference, services, status, deployed = "", latest = "", reason } = image;
  const name = familiarReference(parseReference(reference));
  const users = services.join(", ");
  switch (status) {
    case "available":
      return ["update", users, `${name} from ${shortDigest(deployed)} to ${shortDigest(latest)}`];
    case "current":
      return ["keep", users, `${name} is up to date`];
    case "skipped":
      return ["skip", users, `${name}: ${reason}`];
    case "failed":
      return ["unknown", users, `${name} could not be checked`];
  }
}

/** Names the services that restart although they keep their images. */
function restartsText({ services, updates = [] }: ProjectPlan): string {
  const updated = updates.flatMap((image) => image.services);
  const names = services
    .filter(({ service, action }) => action !== "none" && !updated.includes(service))
    .map(({ service }) => service);
  return names.length === 0 ? "" : `Also restarts: ${printable(names.join(", "))}\n`;
}

function shortDigest(digest: string): string {
  return digest.replace(/^\w+:/, "").slice(0, 12);
}
