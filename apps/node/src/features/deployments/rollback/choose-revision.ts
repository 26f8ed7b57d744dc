/**
 * Chooses the revision that a rollback without a number restores. A *release* is a revision whose
 * deployment has succeeded, and the *last change* is the deployment to undo (`queue/undoable.ts`).
 *
 * 1. If the last change has succeeded, the candidates are the earlier releases that differ from it.
 * 2. If it has failed, they are the releases before it. If the project is down, they are all releases.
 * 3. The newest candidate wins, unless it would deploy a version that is bad or unconfirmed.
 *
 * These are the three rules of docs/applications/update-and-roll-back.md.
 */
import type { Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import {
  changedServices,
  type Projects,
  releasesOf,
  type StoredRevision,
  type UnitGroup,
  unchangedGroups,
} from "../../projects/index.js";
import type { DeploymentRecord } from "../records.js";

/** The revision that a rollback restores. */
export interface ChosenRevision extends StoredRevision {
  /** The warning to give if the project has this state already. */
  readonly ifUnchanged?: Warning;
}

/** The state of a project, as far as the choice depends on it. */
export interface RollbackState {
  /** Oldest first, with their verdicts. */
  readonly revisions: readonly StoredRevision[];
  /** The deployment to undo. One that is still active counts as failed, because the rollback cancels it. */
  readonly lastChange:
    | Pick<DeploymentRecord, "phase" | "revision" | "restores" | "tasks">
    | undefined;
  readonly deployed: readonly UnitGroup[];
  /** Lists the services that the rollback to a revision would not touch, for their profiles. */
  readonly leftAlone: (revision: StoredRevision) => readonly string[];
}

type PastChanges = Pick<RollbackState, "revisions" | "lastChange">;

/** Returns the revision with this number. Throws NodeError if it is not kept. */
export async function findRevision(
  project: string,
  number: number,
  { revisions }: Pick<Projects, "revisions">,
): Promise<StoredRevision> {
  const found = await revisions.get(project, number);
  if (found !== undefined) return found;
  throw refusal(project, `project ${project} has no revision ${number}`);
}

/** Returns the revision that a rollback without a number restores. Throws NodeError if there is none. */
export function defaultRevision(project: string, state: RollbackState): ChosenRevision {
  const undoesFailure = hasFailed(state) && !onlyRepeatsBadRelease(state);
  const candidates = undoesFailure ? releasesBeforeFailure(state) : releasesBeforeSuccess(state);

  for (const release of candidates.toReversed()) {
    const untrusted = untrustedServices(release, state);
    if (untrusted.length === 0) return { ...release, ifUnchanged: nothingToUndo(project) };

    // If the release has only inherited those versions, its own changes have worked. A script that runs
    // `up || rollback` must not lose them.
    const hasWorked = !untrusted.some((service) => release.changed.includes(service));
    if (undoesFailure && hasWorked) throw refusalToSkip(project, release, untrusted);
  }

  const which = candidates.length > 0 ? " that is known to have worked" : "";
  throw refusal(project, `project ${project} has no earlier revision${which}`);
}

/** Returns the last release if a deployment has failed since. */
export function releaseBeforeFailure(past: PastChanges): StoredRevision | undefined {
  return hasFailed(past) ? releasesBeforeFailure(past).at(-1) : undefined;
}

/** Tells whether the last change has failed, was cancelled, or still runs. */
function hasFailed({ revisions, lastChange }: PastChanges): boolean {
  // A restored cluster has revisions without their deployments.
  if (lastChange === undefined) return revisions.at(-1)?.outcome !== undefined;
  const { phase, revision } = lastChange;
  if (phase !== "done") return true;

  // A rollout that the deployment did not wait for may have failed its revision afterwards.
  const isRelease = releasesOf(revisions).some((release) => release.revision === revision);
  return revision !== undefined && !isRelease;
}

/**
 * Tells whether the last change has only asked for the newest release again, and that has brought a version
 * which is not good. The release itself is then the thing to undo.
 */
function onlyRepeatsBadRelease({ revisions, lastChange }: PastChanges): boolean {
  const newest = revisions.at(-1);
  if (newest === undefined || newest.outcome !== undefined) return false;

  // A deployment has tasks once it is accepted, and a revision only if it asks for something new.
  const isRepetition = lastChange?.tasks !== undefined && lastChange.revision === undefined;
  return isRepetition && notGoodIn(newest).some((service) => newest.changed.includes(service));
}

/** Returns the candidates of rule 2. An `up` that has failed early has no revision, and comes after all. */
function releasesBeforeFailure({ revisions, lastChange }: PastChanges): StoredRevision[] {
  const failed = lastChange?.revision ?? Number.POSITIVE_INFINITY;
  return releasesOf(revisions).filter(({ revision }) => revision < failed);
}

/** Returns the candidates of rule 1, or all releases if the project is down. */
function releasesBeforeSuccess(state: RollbackState): StoredRevision[] {
  const { revisions, lastChange, deployed, leftAlone } = state;
  if (deployed.length === 0) return releasesOf(revisions);

  // A rollback that has changed nothing has no revision of its own.
  const undoneNumber = lastChange?.revision ?? lastChange?.restores;
  const newest = revisions.at(-1);
  const undone = revisions.find(({ revision }) => revision === undoneNumber) ?? newest;
  const differsFromUndone = (release: StoredRevision): boolean => {
    const untouched = leftAlone(release);
    const changed = changedServices(undone?.groups ?? [], release.groups);
    return changed.some((service) => !untouched.includes(service));
  };
  return releasesOf(revisions).filter(
    (release) => release !== newest && differsFromUndone(release),
  );
}

/** Returns the services that a rollback to a revision would change to a version that is not good. */
function untrustedServices(revision: StoredRevision, state: RollbackState): string[] {
  const unchanged = unchangedGroups(revision.groups, state.deployed).map(({ service }) => service);
  const untouched = [...unchanged, ...state.leftAlone(revision)];
  return notGoodIn(revision).filter((service) => !untouched.includes(service));
}

/** Returns the services whose version in a revision is unconfirmed or bad. */
function notGoodIn({ unconfirmed = [], bad = [] }: StoredRevision): string[] {
  return [...new Set([...unconfirmed, ...bad])];
}

function refusalToSkip(
  project: string,
  { revision, changed }: StoredRevision,
  untrusted: readonly string[],
): NodeError {
  const cause = `revision ${revision} has a version of ${untrusted.join(", ")} that is not known to work`;
  const loss = `an earlier one would undo the release of ${changed.join(", ")}`;
  return refusal(project, `cannot roll back project ${project}: ${cause}, and ${loss}`);
}

function nothingToUndo(project: string): Warning {
  const cause = "this rollback undoes only the last deployment, which has left no change";
  return harmless(`warning: ${cause}; ${historyHint(project)}`);
}

function refusal(project: string, message: string): NodeError {
  return new NodeError("project-conflict", message, { hint: historyHint(project) });
}

function historyHint(project: string): string {
  return `flotilla compose -p ${project} history lists the revisions, and rollback takes the number of one`;
}
