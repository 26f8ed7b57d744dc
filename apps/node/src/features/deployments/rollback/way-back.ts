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

/** Returns the digests that a bad version has, and that the last good release does not. */
export function badImages(
  revisions: readonly StoredRevision[],
  among?: readonly UnitGroup[],
): Set<string> {
  const groups = revisions.flatMap(({ groups, bad = [] }) =>
    groups.filter(({ service }) => bad.includes(service)),
  );
  const digests = digestsOf(among ? unchangedGroups(groups, among) : groups);
  return digests.difference(digestsOf(lastGoodRelease(revisions)?.groups ?? []));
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
  if (!hasFailed || badImages(revisions, deployed).size === 0) return undefined;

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

function digestsOf(groups: readonly UnitGroup[]): Set<string> {
  return new Set(describeServices(groups).flatMap(({ digest }) => digest ?? []));
}
