// A project's checkpoint policy decides when an `up` takes a checkpoint unasked, and how many are kept.
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "../../../../state/view/cluster-view.js";
import { type Checkpoint, checkpointsOf } from "../../../data/index.js";
import { mayBeInRegistry } from "../../../images/index.js";
import {
  hasGoodVersions,
  lastGoodRelease,
  releasesOf,
  type StoredRevision,
} from "../../../projects/index.js";
import { isJob } from "../../plan/is-job.js";
import type { ProjectState } from "../../plan/project-state.js";
import type { Wanted } from "../../plan/wanted.js";
import { firstCheckpointFrom } from "../../rollback/way-back.js";

/** The number of checkpoints that a project without a policy keeps. */
export const KEPT_BY_DEFAULT = 3;

/** Failed deployments and rollbacks exceed a policy's number. At this one, a request must accept the loss of the oldest. */
export const CHECKPOINTS_MAX = 20;

/** The longest time for which a default checkpoint is kept. */
export const DEFAULT_KEPT_MS: number = 7 * 86_400_000;

/** Lists a project's checkpoints without the default ones, which never count against the others. */
export function requestedCheckpoints(view: ClusterView, project: string): Checkpoint[] {
  return checkpointsOf(view, project).filter(({ isDefault }) => !isDefault);
}

/** Tells whether one of the services that an `up` changes gets another image, which comes from a registry. */
export function replacesPulledImage(
  changed: readonly Wanted[],
  current: StoredRevision,
  state: ProjectState,
  view: ClusterView,
): boolean {
  const containers = changed.flatMap((wanted) => wanted.members);
  return containers.some(({ service, model: { container } }) => {
    const before = current.services.find((deployed) => deployed.service === service);
    if (container === undefined || before === undefined) return false;
    const { image, pull } = container;
    const digest = state.digestOf(image);
    const isSame = digest === undefined ? image === before.image : digest === before.digest;
    if (isSame) return false;

    // The cluster has no record of an image that is yet to be pulled.
    const known = view.records.image.get(digest ?? "")?.value;
    return known ? known.origin !== undefined : pull !== "never" && mayBeInRegistry(image);
  });
}

/**
 * Tells whether the services that an `up` changes bring an image that could migrate the data. They are
 * compared with the current revision and not with the units, because after `down` every unit is new.
 */
export function bringsNewImage(
  changed: readonly Wanted[],
  current: StoredRevision,
  state: ProjectState,
  writesData: (model: UnitModel) => boolean,
): boolean {
  const containers = changed.flatMap((wanted) => wanted.members);
  return containers.some(({ service, model }) => {
    const image = model.container?.image ?? "";
    const digest = state.digestOf(image);
    const hasSameImage = (deployed: StoredRevision["services"][number]): boolean =>
      deployed.image === image && deployed.digest === digest;

    const before = current.services.find((deployed) => deployed.service === service);
    if (before !== undefined) return !hasSameImage(before);

    // The service is added. A job may reach the data over the network.
    const canMigrate = isJob({ model }) || writesData(model);
    return canMigrate && !current.services.some(hasSameImage);
  });
}

/**
 * Returns the checkpoints to delete once the newest of `revisions` has got one, so that `keep` remain. That
 * of the last revision that worked always stays. So do the one that Undo restores, and those of later
 * revisions that are unreadable, which `revisions` lacks. Both lists have the oldest first.
 */
export function expiredCheckpoints(
  existing: readonly Checkpoint[],
  revisions: readonly StoredRevision[],
  keep: number = KEPT_BY_DEFAULT,
): Checkpoint[] {
  const all = [...existing, ...revisions.slice(-1)];
  const readable = all.filter(({ revision }) => revisions.some((one) => one.revision === revision));
  const saved = releasesOf(revisions).filter(({ revision }) =>
    readable.some((one) => one.revision === revision),
  );
  const lastGood = saved.findLast(hasGoodVersions) ?? saved.at(-1);
  const release = lastGoodRelease(revisions);
  const wayBack = release && firstCheckpointFrom(release, existing);
  const mayBeLastGood = (checkpoint: Checkpoint): boolean =>
    checkpoint.revision === lastGood?.revision ||
    checkpoint === wayBack ||
    (!readable.includes(checkpoint) && checkpoint.revision > (lastGood?.revision ?? 0));

  const surplus = Math.max(0, all.length - keep);
  return existing.slice(0, surplus).filter((checkpoint) => !mayBeLastGood(checkpoint));
}
