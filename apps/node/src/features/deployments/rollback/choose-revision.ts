/** The choice of a rollback without a number: the manual's rules 1 to 3. */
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

/** All that the choice depends on. */
export interface Situation {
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

type History = Pick<Situation, "revisions" | "lastChange">;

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
export function defaultRevision(project: string, situation: Situation): ChosenRevision {
  const isAfterFailure = hasFailed(situation) && !repeatsBadRelease(situation);
  const candidates = isAfterFailure ? releasesBeforeFailure(situation) : otherReleases(situation);

  for (const release of candidates.toReversed()) {
    const unfit = unfitServices(release, situation);
    if (unfit.length === 0) return { ...release, ifUnchanged: nothingToUndo(project) };

    const hasOnlyInherited = !unfit.some((service) => release.changed.includes(service));
    if (isAfterFailure && hasOnlyInherited) {
      const cause = `revision ${release.revision} has a version of ${unfit.join(", ")} that is not known to work`;
      const loss = `an earlier one would undo the release of ${release.changed.join(", ")}`;
      throw refusal(project, `cannot roll back project ${project}: ${cause}, and ${loss}`);
    }
  }

  const which = candidates.length > 0 ? " that is known to have worked" : "";
  throw refusal(project, `project ${project} has no earlier revision${which}`);
}

/** Returns the last release if a deployment has failed since. */
export function releaseBeforeFailure(history: History): StoredRevision | undefined {
  return hasFailed(history) ? releasesBeforeFailure(history).at(-1) : undefined;
}

function hasFailed({ revisions, lastChange }: History): boolean {
  // A restored cluster has revisions without their deployments.
  if (lastChange === undefined) return revisions.at(-1)?.outcome !== undefined;
  // A rollout that the deployment did not wait for may have failed its revision afterwards.
  const { phase, revision } = lastChange;
  const isRelease = releasesOf(revisions).some((release) => release.revision === revision);
  return phase !== "done" || (revision !== undefined && !isRelease);
}

function releasesBeforeFailure({ revisions, lastChange }: History): StoredRevision[] {
  const failed = lastChange?.revision ?? Number.POSITIVE_INFINITY;
  return releasesOf(revisions).filter(({ revision }) => revision < failed);
}

/** Returns the releases that differ from the one that the last change has deployed. After `down`, all do. */
function otherReleases({
  revisions,
  lastChange,
  deployed,
  leftAlone,
}: Situation): StoredRevision[] {
  if (deployed.length === 0) return releasesOf(revisions);
  const number = lastChange?.revision ?? lastChange?.restores;
  const undone = revisions.find(({ revision }) => revision === number) ?? revisions.at(-1);

  const earlier = releasesOf(revisions).filter((release) => release !== revisions.at(-1));
  return earlier.filter((release) => {
    const ignored = leftAlone(release);
    const changed = changedServices(undone?.groups ?? [], release.groups);
    return changed.some((service) => !ignored.includes(service));
  });
}

/** Returns the services to which a revision would give a version that is bad or unconfirmed. */
function unfitServices(revision: StoredRevision, { deployed, leftAlone }: Situation): string[] {
  const { groups, unconfirmed = [], bad = [] } = revision;
  const staying = unchangedGroups(groups, deployed).map(({ service }) => service);
  const untouched = [...staying, ...leftAlone(revision)];
  return [...new Set([...unconfirmed, ...bad])].filter((service) => !untouched.includes(service));
}

/** Tells whether the last change has asked for the release that was deployed, whose own versions are not good. */
function repeatsBadRelease({ revisions, lastChange }: History): boolean {
  const { outcome, changed = [], bad = [], unconfirmed = [] } = revisions.at(-1) ?? {};
  const isRepetition = lastChange?.tasks !== undefined && lastChange.revision === undefined;
  const hasBroughtIt = [...bad, ...unconfirmed].some((service) => changed.includes(service));
  return isRepetition && outcome === undefined && hasBroughtIt;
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
