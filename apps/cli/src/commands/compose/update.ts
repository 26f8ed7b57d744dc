import type { DeploymentInfo, DeploymentPlan, ImageCheck, UpdateRequest } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { familiarReference, formatReference, parseReference } from "@flotilla/image/reference";
import { ownUndoOf, undoOf } from "@flotilla/internal/compose";
import { CliError } from "../../errors.js";
import { credentialsFor } from "../../images/credentials.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../../output/transfer-progress.js";
import { checkpointText, dataRows, pauseWarning } from "../../projects/checkpoints.js";
import { acceptPlan, fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { earlierUndoText, undoCommand } from "../../projects/deployment/undo-command.js";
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
  const { context } = invocation;
  const { output } = context;
  const project = await projectNameOf(invocation);
  const images = await checkImages(invocation, project, services);
  if (services.length > 0) refuseAny(images, "skipped");
  await output.say(`Images of project ${project}:\n${dataRows(images.map(imageRow))}`);
  // Services that belong together must not get different versions because one check has failed.
  refuseAny(images, "failed");

  const newer = images.flatMap(({ reference, latest }) =>
    latest ? [[reference, latest] as const] : [],
  );
  if (newer.length === 0) {
    return output.show({ project, images }, () => `Project ${project} has no newer images.\n`);
  }

  const request: UpdateRequest = {
    action: "update",
    images: Object.fromEntries(newer),
    ...(!options.checkpoint && { checkpoint: false }),
    ...(options.leaveOut && { leaveOut: options.leaveOut }),
  };
  const plan = await fetchPlan(context, project, request);
  await output.say(restartsText(plan) + checkpointText(plan));
  printWarnings(context, plan);
  const pause = pauseWarning(plan);
  if (pause !== undefined) context.warn(requested(pause));
  await acceptPlan(context, plan, options);
  if (options.dryRun) return output.show({ project, images, plan }, () => "");

  for (const [reference, digest] of newer) await pull(invocation, reference, digest);
  const { deployment } = await deploy(context, project, request);
  const { revision, checkpointOf } = deployment;
  await output.show({ project, images, revision, checkpointOf }, () => doneText(deployment));
}

/** Has the cluster check the images, with the caller's logins for the registries that it names. */
async function checkImages(
  { context, environment }: Invocation,
  project: string,
  services: readonly string[],
): Promise<ImageCheck[]> {
  const { deployments } = context.api;
  const images = await deployments.checkImages(project, { services });

  // The first check has shown which registries the project uses, so no other login leaves this computer.
  const failed = images.filter(({ status }) => status === "failed");
  const references = failed.map(({ reference }) => reference);
  const credentials = await credentialsFor(references, environment, context);
  if (Object.keys(credentials).length === 0) return images;
  return deployments.checkImages(project, { services, credentials });
}

/** Throws for the first image with this status. */
function refuseAny(images: readonly ImageCheck[], status: "skipped" | "failed"): void {
  const image = images.find((candidate) => candidate.status === status);
  if (image === undefined) return;

  const { services, reason, hint } = image;
  const others = images.length > 1 ? "; to update only the others, name their services" : "";
  throw new CliError(printable(`cannot update ${services.join(", ")}: ${reason}`), {
    hint: printable(`${hint}${others}`),
  });
}

/** Pulls an image with the caller's logins and a progress display. The cluster would have neither. */
async function pull(
  { context, environment }: Invocation,
  tagged: string,
  digest: string,
): Promise<void> {
  const { tag: _tag, ...name } = parseReference(tagged);
  const reference = formatReference({ ...name, digest });
  const credentials = await credentialsFor([reference], environment, context);
  using progress = new TransferProgress(process.stderr, {
    name: familiarReference(parseReference(tagged)),
  });
  await context.api.images.pull({ reference, credentials }, { onProgress: progress.onProgress });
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
function restartsText({ services, updates = [] }: DeploymentPlan): string {
  const updated = updates.flatMap((image) => image.services);
  const names = services
    .filter(({ service, action }) => action !== "none" && !updated.includes(service))
    .map(({ service }) => service);
  return names.length === 0 ? "" : `Also restarts: ${printable(names.join(", "))}\n`;
}

function doneText(deployment: DeploymentInfo): string {
  const { project } = deployment;
  const lines = [`Project ${project} is updated.`];
  const own = ownUndoOf(deployment);
  if (own) lines.push(`To undo it: ${undoCommand(project, own)}`);
  const undo = undoOf(deployment);
  if (undo?.includesEarlier) lines.push(earlierUndoText(project, undo));
  return `${lines.join("\n")}\n`;
}

function shortDigest(digest: string): string {
  return digest.replace(/^\w+:/, "").slice(0, 12);
}
