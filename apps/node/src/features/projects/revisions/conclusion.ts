/** The change of a project's history when the deployment of its newest revision ends. */
import { importServices } from "../declaration/from-units.js";
import type { Declaration } from "../declaration/records.js";
import { concluded, withDeployed, withUnstated } from "../declaration/transitions.js";
import { withNewVersions } from "../verdicts/transitions.js";
import { versionId } from "../verdicts/versions.js";
import { contentOf, deviationFrom, inEffect, servicesIn, withResult } from "./content.js";
import { changedServices, type UnitGroup } from "./deployed-state.js";
import type { History } from "./history.js";
import type { Deviation, Ending, Revision, StoredRevision } from "./records.js";

/** The deployment of the newest revision. */
interface Attempt {
  readonly requested: Revision;
  /** The revision that was in effect before it. */
  readonly previous: StoredRevision | undefined;
  /** Absent while it runs. */
  readonly ending: Ending | undefined;
  readonly hasSucceeded: boolean;
}

/**
 * Gives the newest revision its result, and updates the declaration and the verdicts from the services that
 * are deployed. Without an `ending`, it describes the progress so far.
 */
export function withEnded(history: History, ending: Ending | undefined): History {
  const { deployed, revisions, verdicts } = history;
  const { requested, result: earlierResult } = revisions.at(-1)!;
  const previous = inEffect(revisions.slice(0, -1)).at(-1);
  const hasFailed = ending?.outcome !== undefined;
  const hasSucceeded = ending !== undefined && !hasFailed;
  const attempt = { requested, previous, ending, hasSucceeded };

  const declaration = declarationLeftBy(attempt, history);
  const deviation = deviationLeftBy(attempt, { ...history, declaration });
  // A revision that has ended once was in effect, even if a late revert fails it now.
  const isVoid = earlierResult === undefined && !hasHadEffect(attempt, history);
  const result = {
    at: requested.at,
    ...ending,
    ...(deviation && { deviation }),
    ...(isVoid && { isVoid }),
    absentVolumes: (deviation ?? requested).volumes.filter((name) => !history.hasVolume(name)),
  };
  return {
    ...history,
    declaration,
    revisions: revisions.with(-1, withResult(requested, result)),
    verdicts: withNewVersions(verdicts, deployed, hasFailed),
  };
}

/** Gives each service the definition and the settings that it runs with. Only a success changes the rest. */
function declarationLeftBy(
  { requested: { statement }, previous, ending, hasSucceeded }: Attempt,
  { project, declaration, deployed }: History,
): Declaration {
  const beforeAcceptance = withUnstated(declaration, previous?.spec);
  const current = withDeployed(beforeAcceptance, importServices(project, deployed), statement);
  if (ending === undefined || statement === undefined) return current;
  return concluded(current, statement, hasSucceeded, servicesIn(project, deployed));
}

/** Returns the differences between the project and the revision, if there are any. */
function deviationLeftBy(
  { requested, previous, hasSucceeded }: Attempt,
  { project, declaration, deployed }: History,
): Deviation | undefined {
  if (deployed.length > 0) {
    return deviationFrom(requested, contentOf(project, deployed, declaration));
  }
  // A project without units is down, and stays at the last revision that has reached it.
  return hasSucceeded || previous === undefined ? undefined : deviationFrom(requested, previous);
}

/** Tells whether a deployment has ended the previous revision. Otherwise the project continues that. */
function hasHadEffect(
  { requested, previous, ending, hasSucceeded }: Attempt,
  { deployed, checkpoints }: History,
): boolean {
  if (hasSucceeded || ending?.withData) return true;
  if (deployed.length === 0) return false;
  if (previous === undefined || checkpoints.has(previous.revision)) return true;

  const outstanding = changedServices(requested.groups, deployed);
  const hasAppliedChange = requested.changed.some((name) => !outstanding.includes(name));
  const isDeployed = (name: string): boolean => deployed.some(({ service }) => service === name);
  const differsFromPrevious = changedServices(previous.groups, deployed).some(isDeployed);
  return hasAppliedChange || differsFromPrevious;
}

/** Fails the newest revision if a rollout that its deployment did not wait for was reverted afterwards. */
export function withLateReverts(history: History): History {
  const { revisions, deployed, reverted, verdicts, checkpoints } = history;
  const newest = revisions.at(-1);
  // A checkpoint's data belongs to the content that its revision has now.
  if (!newest?.result || newest.result.isVoid || checkpoints.has(newest.revision)) return history;

  const isUndone = (group: UnitGroup): boolean =>
    reverted.has(group.name) &&
    newest.changed.includes(group.service) &&
    verdicts.get(versionId(group))?.verdict !== "good" &&
    deployed.some((now) => now.name === group.name && versionId(now) !== versionId(group));
  // A success answers for all that it has requested, even if the revert began before it ended.
  const { groups } = newest.outcome === undefined ? newest.requested : newest;
  if (!groups.some(isUndone)) return history;

  const { at: _at, deviation: _deviation, outcome = "failed", ...ending } = newest.result;
  return withEnded(history, { ...ending, outcome });
}
