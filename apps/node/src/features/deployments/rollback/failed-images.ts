/** Finds the images with which deployments have failed, and the revision to return to from them. */
import type { LastWorked, RevisionService } from "@flotilla/client";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type Checkpoint, checkpointsOf } from "../../data/index.js";
import { hasWorked, type Projects, type StoredRevision } from "../../projects/index.js";

/** A project's revisions, oldest first, and its checkpoints. */
export interface History {
  readonly revisions: readonly StoredRevision[];
  readonly checkpoints: readonly Pick<Checkpoint, "revision" | "at">[];
}

/** Reads a project's history. */
export async function historyOf(
  project: string,
  { revisions, view }: Pick<Projects, "revisions"> & { readonly view: ClusterView },
): Promise<History> {
  return {
    revisions: await revisions.known(project),
    checkpoints: checkpointsOf(view, project),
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
 * Returns the revision to return to, if the project still has an image from a deployment that has failed
 * since the last one that worked. Returns undefined otherwise.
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
  const { revision } = earlier ?? before;

  // Old code must not start on migrated data, so the next checkpoint is better than none.
  const checkpoint = revisions
    .slice(0, -1)
    .filter((candidate) => candidate.revision >= revision)
    .flatMap((candidate) => checkpoints.find((one) => one.revision === candidate.revision) ?? [])
    .at(0);
  return checkpoint ? { revision: checkpoint.revision, checkpointAt: checkpoint.at } : { revision };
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
  return checkpoints.some(({ revision }) => revision === before.revision) ? replaced : [];
}
