/** Reads from a project's revisions what became of its last update, and how that is undone. */
import type { DeploymentInfo, ImageUpdate, ProjectRevision } from "@flotilla/client";
import { type Undo, undoOf } from "@flotilla/internal/compose";
import { hasImagesOf, replacedImages } from "./replaced-images.js";

/**
 * - `unconfirmed`: a new version has not been seen to work.
 * - `crashed`: the deployment has succeeded, and a new version has failed since.
 * - `rolled-back`: the previous images are deployed, on the data as the update has left it.
 * - `undone`: the data is restored too, and `partly-undone` if the rollback has left some out.
 */
export type UpdateState =
  | "updating"
  | "updated"
  | "unconfirmed"
  | "crashed"
  | "failed"
  | "cancelled"
  | "rolling-back"
  | "rollback-failed"
  | "rolled-back"
  | "partly-undone"
  | "undone";

/** A deployment that has replaced images, such as an `update`, or an `up` after a `pull`. */
export interface LastUpdate extends Pick<ProjectRevision, "at" | "author" | "notRestored"> {
  readonly project: string;
  readonly images: readonly ImageUpdate[];
  readonly state: UpdateState;
  /** Its own deployment has failed. */
  readonly hasFailed: boolean;
  /** Some of its images are deployed. */
  readonly isDeployed: boolean;
  /** Absent if there is nothing to undo, or if that is not possible yet. */
  readonly undo: Undo | undefined;
  /** The deployments since, which `undo` reverts too. */
  readonly laterChanges: number;
}

/** A project's records. Both lists have the oldest first. */
export interface ProjectHistory {
  readonly project: string;
  readonly revisions: readonly ProjectRevision[];
  /** The cluster keeps only a few, so that of a revision may be gone. */
  readonly deployments: readonly DeploymentInfo[];
}

/** Returns a project's last update, unless an earlier one still needs its Undo. */
export function lastUpdateOf(history: ProjectHistory, upTo = Infinity): LastUpdate | undefined {
  const { revisions } = history;
  const last = revisions
    .filter(({ revision, restores }) => revision <= upTo && restores === undefined)
    .findLast((one) => replacedImages(one, revisions).length > 0);
  if (last === undefined) return undefined;

  const update = describe(last, history);
  const restored = dataRestoreOf(last, revisions)?.restores;
  const hasRestoredFailure = revisions.some((one) => one.revision === restored && one.outcome);
  if (!last.isVoid && !hasRestoredFailure) return update;

  // This one has changed nothing, or its Undo has led back to the data of a failure.
  const earlier = lastUpdateOf(history, restored ?? last.revision - 1);
  return earlier?.undo?.dataAt === undefined ? update : earlier;
}

function describe(update: ProjectRevision, history: ProjectHistory): LastUpdate {
  const { project, revisions, deployments } = history;
  const { at, author } = update;
  const deployment = deployments.find(({ revision }) => revision === update.revision);
  const images = deployment?.updates ?? replacedImages(update, revisions);
  const updated = images.flatMap(({ services }) => services);
  const isDeployed = hasImagesOf(update, updated, revisions);

  const later = revisions.filter(({ revision }) => revision > update.revision);
  const restore = dataRestoreOf(update, revisions);
  const state =
    activeState(update, deployments) ??
    rollbackState(later, restore, isDeployed) ??
    verdictState(update, updated, revisions);

  const undo = wayBackOf(update, deployment, revisions);
  const isFinal = state === "rolled-back" && undo?.dataAt === undefined;
  const isOffered = !isFinal && !["rolling-back", "partly-undone", "undone"].includes(state);
  const changes = later.filter((one) => !one.isVoid && !one.restores && one.changed.length > 0);
  return {
    project,
    at,
    ...(author && { author }),
    images,
    state,
    hasFailed: update.outcome === "failed",
    isDeployed,
    ...(restore?.notRestored && { notRestored: restore.notRestored }),
    undo: isOffered ? undo : undefined,
    laterChanges: changes.length,
  };
}

/** The revision of a deployment in progress has no result yet. */
function activeState(
  update: ProjectRevision,
  deployments: readonly DeploymentInfo[],
): UpdateState | undefined {
  const { phase, revision, restores } = deployments.at(-1) ?? {};
  if (revision === undefined || (phase !== "preparing" && phase !== "running")) return undefined;
  if (restores !== undefined) return "rolling-back";
  return revision === update.revision || update.outcome ? "updating" : undefined;
}

/** Returns the state of an update that a rollback has followed, unless it is still in effect. */
function rollbackState(
  later: readonly ProjectRevision[],
  restore: ProjectRevision | undefined,
  isDeployed: boolean,
): UpdateState | undefined {
  const newest = later.at(-1);
  if (newest?.restores && newest.outcome) return "rollback-failed";

  const rollback = later.findLast(({ restores, isVoid }) => restores && !isVoid);
  if (rollback === undefined || (isDeployed && rollback !== restore)) return undefined;
  if (restore === undefined) return "rolled-back";
  return restore.notRestored ? "partly-undone" : "undone";
}

/** Returns the state of an update that is in effect. A later `up` may have made its images work. */
function verdictState(
  update: ProjectRevision,
  updated: readonly string[],
  revisions: readonly ProjectRevision[],
): UpdateState {
  const later = revisions.filter(({ revision }) => revision > update.revision);
  const current = later.findLast(({ isVoid }) => !isVoid) ?? update;
  const hasUpdated = (services: readonly string[] = []): boolean =>
    services.some((service) => updated.includes(service));

  const isBad = hasUpdated(current.bad);
  // A revert or a rollback may have removed only the image that failed.
  const lacksImage = current.services.some(
    ({ service }) => updated.includes(service) && !hasImagesOf(update, [service], revisions),
  );
  const isRepaired = !current.outcome && !isBad && !lacksImage;
  if (update.outcome && !isRepaired) return update.outcome;
  if (isBad) return "crashed";
  return hasUpdated(current.unconfirmed) ? "unconfirmed" : "updated";
}

/** Returns the rollback that has given the project its data from before an update, if it has that now. */
function dataRestoreOf(
  update: ProjectRevision,
  revisions: readonly ProjectRevision[],
): ProjectRevision | undefined {
  const last = revisions.findLast((one) => one.revision > update.revision && one.withData);
  const { restores = 0 } = last ?? {};
  if (restores < update.revision) return last;
  // It has restored the data of a later revision, which may be that of an Undo.
  return dataRestoreOf(
    update,
    revisions.filter(({ revision }) => revision <= restores),
  );
}

/** Returns the rollback that undoes an update. It names only checkpoints that still exist. */
function wayBackOf(
  update: ProjectRevision,
  deployment: DeploymentInfo | undefined,
  revisions: readonly ProjectRevision[],
): Undo | undefined {
  const previous = revisions.findLast((one) => one.revision < update.revision && !one.isVoid);
  if (previous === undefined || update.isVoid || deployment?.data === "applying") return undefined;

  const { lastWorked } = deployment ?? {};
  const worked = revisions.find(({ revision }) => revision === lastWorked?.revision);
  return undoOf({
    at: previous.checkpoint?.at ?? update.at,
    phase: deployment?.phase ?? update.outcome ?? "done",
    revision: previous.revision + 1,
    ...(previous.checkpoint && { checkpointOf: previous.revision }),
    ...(worked && {
      lastWorked: {
        revision: worked.revision,
        ...(worked.checkpoint && { checkpointAt: worked.checkpoint.at }),
      },
    }),
  });
}
