// The newer images of a deployed project as a source of the pipeline. The cluster decides what is newer.
import type { DeploymentPlan, ImageCheck, UpdateRequest } from "@flotilla/client";
import { familiarReference, formatReference, parseReference } from "@flotilla/image/reference";
import { printable } from "@flotilla/internal";
import { callOptions, type UpContext } from "../context.js";
import { DeployError } from "../errors.js";
import type { PlanContext, Proposal, Source } from "../pipeline/source.js";
import { runTransfer, withoutAnnouncement } from "../transfer.js";
import { asProjectPlan } from "../up/project-plan.js";
import { findCredentials } from "./credentials.js";

/** What an update covers. */
export interface UpdateChoices {
  readonly project: string;
  /** Updates only the images of these services. Default: all. */
  readonly services?: readonly string[] | undefined;
  /** If false, takes no checkpoint first (`--no-checkpoint`). */
  readonly checkpoint?: boolean | undefined;
  /** The volumes and paths that the checkpoint leaves out (`--leave-out`). */
  readonly leaveOut?: readonly string[] | undefined;
}

/** A planned update. */
export interface UpdateProposal extends Proposal {
  readonly images: readonly ImageCheck[];
  readonly plan?: DeploymentPlan;
}

/** Returns the source for an update of images. */
export function updateSource(choices: UpdateChoices): Source<UpdateProposal> {
  return {
    kind: "release",
    project: () => choices.project,
    plan: (context) => propose(context, choices),
  };
}

async function propose(context: PlanContext, choices: UpdateChoices): Promise<UpdateProposal> {
  const { project, services = [], checkpoint, leaveOut } = choices;
  await context.requireTurn();
  const images = await checkImages(context, services);
  if (services.length > 0) refuseAny(images, "skipped");
  await context.report({ type: "images-checked", images });
  // Services that belong together must not get different versions because one check has failed.
  refuseAny(images, "failed");

  const newer = images.flatMap(({ reference, latest }) =>
    latest ? [[reference, latest] as const] : [],
  );
  const request: UpdateRequest = {
    action: "update",
    images: Object.fromEntries(newer),
    ...(checkpoint === false && { checkpoint }),
    ...(leaveOut && { leaveOut }),
  };
  if (newer.length === 0) return { images, request, isUpToDate: true };

  const plan = await context.api.deployments.plan(project, request);
  const details = { rows: [] };
  await context.report({ type: "planned", plan: asProjectPlan(project, plan), details });
  for (const message of plan.warnings) context.warn({ code: "cluster", message });
  return {
    images,
    plan,
    request,
    consequences: plan.consequences,
    upload: {
      async send(reserved) {
        for (const [reference, digest] of newer) await pull(reserved, reference, digest);
      },
    },
  };
}

/** Has the cluster check the images, with the caller's logins for the registries that it names. */
async function checkImages(
  { api, project, environment, warn }: PlanContext,
  services: readonly string[],
): Promise<ImageCheck[]> {
  const images = await api.deployments.checkImages(project, { services });

  // The first check has shown which registries the project uses, so no other login leaves this computer.
  const failed = images.filter(({ status }) => status === "failed");
  const references = failed.map(({ reference }) => reference);
  const credentials = await findCredentials(references, environment, warn);
  if (Object.keys(credentials).length === 0) return images;
  return api.deployments.checkImages(project, { services, credentials });
}

/** Throws for the first image with this status. */
function refuseAny(images: readonly ImageCheck[], status: "skipped" | "failed"): void {
  const image = images.find((candidate) => candidate.status === status);
  if (image === undefined) return;

  const { services, reason, hint } = image;
  const others = images.length > 1 ? "; to update only the others, name their services" : "";
  throw new DeployError("no-image", printable(`cannot update ${services.join(", ")}: ${reason}`), {
    hint: printable(`${hint}${others}`),
  });
}

/** Pulls an image with the caller's logins and with progress. The cluster's own pull has neither. */
async function pull(context: UpContext, tagged: string, digest: string): Promise<void> {
  const { api, environment, warn } = context;
  const { tag: _tag, ...name } = parseReference(tagged);
  const reference = formatReference({ ...name, digest });
  const credentials = await findCredentials([reference], environment, warn);
  const shown = familiarReference(parseReference(tagged));
  await runTransfer(context, { kind: "pull", reference: shown }, (progress) => {
    const onProgress = withoutAnnouncement(progress);
    return api.images.pull({ reference, credentials }, { onProgress, ...callOptions(context) });
  });
}
