/** Finds the images with which deployments have failed, and the revision to return to from them. */
import type { LastWorked, RevisionService } from "@flotilla/client";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { checkpointsOf } from "../../data/index.js";
import { hasWorked, type Projects, type StoredRevision } from "../../projects/index.js";

/** A project's revisions, oldest first, and the numbers of those that have a checkpoint. */
export interface History {
  readonly revisions: readonly StoredRevision[];
  readonly checkpoints: readonly number[];
}

/** Reads a project's history. */
export async function historyOf(
  project: string,
  { revisions, view }: Pick<Projects, "revisions"> & { readonly view: ClusterView },
): Promise<History> {
  return {
    revisions: await revisions.known(project),
    checkpoints: checkpointsOf(view, project).map(({ revision }) => revision),
  };
}

/** Tells whether a deployment has failed with this image. */
export function hasFailedWith(digest: string, history: History): boolean {
  return history.revisions
    .filter(({ outcome }) => outcome === "failed")
    .flatMap((revision) => failedImagesOf(revision, history))
    .some((image) => image.digest === digest);
}

/**
 * Returns the last revision that worked, if the project still has an image from a deployment that has
 * failed since. Returns undefined otherwise: the newest revision is then the one to return to.
 */
export function lastWorkedOf(history: History): LastWorked | undefined {
  const { revisions, checkpoints } = history;
  const deployed = revisions.at(-1)?.services ?? [];
  const isDeployed = ({ service, digest }: RevisionService): boolean =>
    deployed.some((one) => one.service === service && one.digest === digest);

  const worked = revisions.findLastIndex(({ revision }) => hasWorked(revision, revisions));
  const failed = revisions.findIndex(
    (revision, index) => index > worked && failedImagesOf(revision, history).some(isDeployed),
  );
  const before = revisions[failed - 1];
  if (before === undefined) return undefined;

  // That deployment may have been an attempt to repair an earlier one.
  const earlier = lastWorkedOf({ checkpoints, revisions: revisions.slice(0, failed) });
  const { revision } = before;
  return earlier ?? { revision, hasCheckpoint: checkpoints.includes(revision) };
}

/** Returns the new images of a failed or cancelled `up` that are to blame for it, or may be. */
function failedImagesOf(
  own: StoredRevision,
  { revisions, checkpoints }: History,
): readonly RevisionService[] {
  const before = revisions.findLast(({ revision }) => revision < own.revision);
  if (before === undefined || own.outcome === undefined || own.restores !== undefined) return [];

  const replaced = own.services.filter(({ service, digest }) =>
    before.services.some((old) => old.service === service && old.digest !== digest),
  );
  const neverWorked = replaced.filter(({ service }) => own.unconfirmed?.includes(service));
  if (neverWorked.length > 0) return neverWorked;
  // A version can work briefly and then crash. But without a checkpoint, a service that has failed is
  // usually reverted, and the images that remain are those that work.
  return checkpoints.includes(before.revision) ? replaced : [];
}
