// A folder of units as a source of the pipeline.

import type { DesiredState, PlanRequest, PlanResult, UpRequest } from "@flotilla/client";
import type { ReleaseChoices } from "../options.js";
import { releaseFields } from "../pipeline/release.js";
import type { PlanContext, Proposal, Source } from "../pipeline/source.js";
import { requireSupported } from "../supported-cluster.js";
import { asProjectPlan, type ProjectPlan } from "../up/project-plan.js";
import { folderNameOf } from "./compiler/listing.js";
import { checkConfinement } from "./confinement.js";
import { folderDataInDocker } from "./docker-volumes.js";
import { type PreparedFolder, prepareFolder } from "./plan/prepare.js";
import { placementRequest, refuseEdits, refuseStranded } from "./refusals.js";
import { DEPLOY, deployRequest, startRequest } from "./request.js";

/** How a folder is deployed. Each names the option of `flotilla deploy` that it matches. */
export interface FolderChoices extends ReleaseChoices {
  /** The folder. Its name is the project's. */
  readonly directory: string;
  /**
   * `deploy`, the default, rolls edits out and monitors them. `start` refuses edits, and waits for no
   * health. `replace` applies them unmonitored, as `flotilla start --replace` does.
   */
  readonly mode?: "deploy" | "start" | "replace" | undefined;
  /** The time for which an updated unit must stay healthy (`--healthy`). Default: 5 s. */
  readonly healthyMs?: number | undefined;
  /** The time limit for a unit to become healthy (`--deadline`). Default: 5 min. */
  readonly deadlineMs?: number | undefined;
  /** If false, a unit that fails is not rolled back (`--no-revert`). */
  readonly revert?: boolean | undefined;
  /** Rolls back even onto data that the new image could write to (`--revert`). */
  readonly forceRevert?: boolean | undefined;
  /** Takes a checkpoint of the folder's data first (`--checkpoint`). */
  readonly checkpoint?: boolean | undefined;
}

/** Everything that the deployment of a folder will do. */
export interface FolderPlan extends ProjectPlan {
  /** The folder's units in the order of their start, each with the state in which a first start leaves it. */
  readonly units: readonly { readonly name: string; readonly desired: DesiredState }[];
  /** The deployed units that the folder no longer defines. */
  readonly removed: readonly string[];
}

/** A planned deployment of a folder. */
export interface FolderProposal extends Proposal {
  readonly plan: FolderPlan;
  readonly placement: { readonly request: PlanRequest; readonly result: PlanResult };
}

/** Returns the source for a folder. */
export function folderSource(choices: FolderChoices): Source<FolderProposal> {
  return {
    kind: "release",
    project: () => folderNameOf(choices.directory),
    plan: (context) => propose(context, choices),
  };
}

/** Compiles the folder, has the cluster check and plan it, and reports the plan. */
async function propose(context: PlanContext, choices: FolderChoices): Promise<FolderProposal> {
  const { api } = context;
  const { directory, mode } = choices;
  requireSupported(await api.machines(), `deploy ${directory}`);
  await context.requireTurn();

  const prepared = await prepareFolder(context, directory, { replace: mode !== "start" });
  if (mode === "start") refuseEdits(directory, prepared);
  const isLimited = await checkConfinement(api, directory, prepared);
  const simulated = placementRequest(prepared);
  const placement = { request: simulated, result: await api.plan(simulated) };
  if (!context.isDryRun) refuseStranded(directory, prepared, placement.result);

  const request = { ...requestOf(prepared, choices), ...releaseFields(choices) };
  const plan = await planOf(context, directory, prepared, request);
  await context.report({ type: "planned", plan, details: { rows: prepared.pathRows } });
  return {
    plan,
    placement,
    request,
    release: choices,
    consequences: plan.consequences,
    upload: {
      reservation: { folder: true },
      send: ({ signal }) => prepared.provide(signal, { isLimited }),
    },
    // Only the submission looks up the images' tags, so its plan has all warnings.
    onSubmitted(submitted) {
      for (const message of submitted.plan.warnings) context.warn({ code: "cluster", message });
    },
  };
}

function requestOf(prepared: PreparedFolder, choices: FolderChoices): UpRequest {
  const { mode = "deploy", forceRevert, checkpoint } = choices;
  if (mode !== "deploy") return startRequest(prepared);
  return deployRequest(prepared, {
    healthyMs: choices.healthyMs ?? DEPLOY.healthyMs,
    deadlineMs: choices.deadlineMs ?? DEPLOY.deadlineMs,
    revert: choices.revert ?? DEPLOY.revert,
    forceRevert,
    checkpoint,
  });
}

/** Adds the client's part to the cluster's plan: local paths, and the consequences for them. */
async function planOf(
  { api }: PlanContext,
  directory: string,
  prepared: PreparedFolder,
  request: UpRequest,
): Promise<FolderPlan> {
  const changes = await api.deployments.plan(prepared.name, request);
  const consequences = [
    ...(changes.consequences ?? []),
    ...prepared.consequences,
    ...(await folderDataInDocker(api, directory, prepared)),
  ];
  return {
    ...asProjectPlan(prepared.name, changes),
    uploads: prepared.uploads,
    binds: prepared.binds,
    units: prepared.units.map(({ name, desired }) => ({ name, desired })),
    removed: prepared.removed.map(({ name }) => name),
    ...(consequences.length > 0 && { consequences }),
  };
}
