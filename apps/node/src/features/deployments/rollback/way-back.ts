/** Reads from a project's verdicts which images have failed, and which revision precedes them. */
import type { LastWorked } from "@flotilla/client";
import type { Checkpoint } from "../../data/index.js";
import {
  describeServices,
  lastGoodRelease,
  type StoredRevision,
  type UnitGroup,
  unchangedGroups,
} from "../../projects/index.js";

type Saved = Pick<Checkpoint, "revision" | "at">;

/** Returns the digests that only failed versions have. One that has worked in a failed deployment is not to blame. */
export function failedImages(revisions: readonly StoredRevision[]): Set<string> {
  const groups = revisions.flatMap((revision) =>
    badGroups(revision).filter(({ service }) => revision.unconfirmed?.includes(service)),
  );
  return digestsOf(groups).difference(digestsOf(lastGoodRelease(revisions)?.groups ?? []));
}

/** Returns the way back if a deployment since the last good release has failed, and left a bad image deployed. */
export function lastWorkedOf(
  revisions: readonly StoredRevision[],
  deployed: readonly UnitGroup[],
  checkpoints: readonly Saved[],
): LastWorked | undefined {
  const release = lastGoodRelease(revisions);
  if (release === undefined) return undefined;
  const hasFailed = revisions.some((one) => one.revision > release.revision && one.outcome);
  const bad = unchangedGroups(revisions.flatMap(badGroups), deployed);
  if (!hasFailed || digestsOf(bad).isSubsetOf(digestsOf(release.groups))) return undefined;

  const newest = revisions.at(-1)?.revision;
  const earlier = checkpoints.filter(({ revision }) => revision !== newest);
  const checkpoint = firstCheckpointFrom(release, earlier);
  if (checkpoint === undefined) return { revision: release.revision };
  return { revision: checkpoint.revision, checkpointAt: checkpoint.at };
}

/** Returns a release's checkpoint, or else the next one, because old code must not start on migrated data. */
export function firstCheckpointFrom<Item extends Pick<Saved, "revision">>(
  release: StoredRevision,
  oldestFirst: readonly Item[],
): Item | undefined {
  return oldestFirst.find(({ revision }) => revision >= release.revision);
}

function badGroups({ groups, bad = [] }: StoredRevision): UnitGroup[] {
  return groups.filter(({ service }) => bad.includes(service));
}

function digestsOf(groups: readonly UnitGroup[]): Set<string> {
  return new Set(describeServices(groups).flatMap(({ digest }) => digest ?? []));
}
