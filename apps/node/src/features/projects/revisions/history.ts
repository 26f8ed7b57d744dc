/** A project's records as one value, and its changes when a deployment is accepted and when it ends. */
import { importServices } from "../declaration/from-units.js";
import type { Declaration, Running, Statement } from "../declaration/records.js";
import { isSameSpec } from "../declaration/settings.js";
import { declarationAfter } from "../declaration/statement.js";
import {
  concluded,
  withAnticipated,
  withDeployed,
  withUnstated,
} from "../declaration/transitions.js";
import type { ProjectRecord } from "../records.js";
import type { Verdicts } from "../verdicts/records.js";
import { withNewVersions } from "../verdicts/transitions.js";
import { versionId } from "../verdicts/versions.js";
import { contentOf, deviationFrom, inEffect, servicesIn, withResult } from "./content.js";
import { changedServices, type UnitGroup } from "./deployed-state.js";
import type { Ending, Origin, Revision, StoredRevision } from "./records.js";
import { fitsInStore } from "./revision-store.js";

/** The records that describe a project, and the facts that their changes depend on. */
export interface History {
  readonly project: string;
  readonly record: ProjectRecord;
  readonly declaration: Declaration;
  /** Absent until the project is imported. */
  readonly running: Running | undefined;
  /** Oldest first. */
  readonly revisions: readonly StoredRevision[];
  readonly unreadable: readonly number[];
  readonly verdicts: Verdicts;
  /** The groups that have units. */
  readonly deployed: readonly UnitGroup[];
  /** The names of those whose last rollout was reverted. */
  readonly reverted: ReadonlySet<string>;
  /** The numbers of the revisions that have a checkpoint. */
  readonly checkpoints: ReadonlySet<number>;
  readonly hasVolume: (name: string) => boolean;
}

/** An `up` or a rollback that has passed every check. */
export interface RevisionRequest {
  /** The ID of its deployment. */
  readonly deployment: string;
  readonly origin: Origin;
  /** All groups that the project has if it succeeds. */
  readonly groups: readonly UnitGroup[];
  readonly statement: Statement;
  /** The services that it deploys, whether or not they change. */
  readonly services: readonly string[];
  /** It takes a checkpoint or restores one. The same services with other data are another revision. */
  readonly dividesData: boolean;
}

/** Returns a deployment's end, or undefined while it is active. */
export type EndingOf = (deployment: string) => Ending | undefined;

/** Returns the number of a project's next revision. */
export function nextNumber({ record }: History): number {
  return (record.revision ?? 0) + 1;
}

/** Adds a revision as the newest. */
export function withAdded(history: History, added: StoredRevision): History {
  const record = { ...history.record, revision: added.revision };
  return { ...history, record, revisions: [...history.revisions, added] };
}

/**
 * Accepts a request. It becomes a revision unless the newest one already has all that it asks for.
 * Its new services are declared at once. The others get their new definitions when it ends.
 */
export function withAccepted(history: History, request: RevisionRequest): History {
  const { project, declaration, deployed } = history;
  const { deployment, origin, groups, statement } = request;
  const wanted = importServices(project, groups);
  const afterSuccess = declarationAfter(statement, wanted, history);
  const revision: Revision = {
    revision: nextNumber(history),
    ...withRestoredCommit(origin, history),
    deployment,
    statement,
    changed: changedServices(deployed, groups),
    ...contentOf(project, groups, afterSuccess),
  };
  if (!isNews(history, revision, request) || !fitsInStore(revision)) {
    return { ...history, declaration: afterSuccess };
  }

  const declared = new Set(declaration.applied.services.map(({ service }) => service));
  const added = wanted.filter(({ spec }) => !declared.has(spec.service));
  const services = [...importServices(project, deployed), ...added];
  const { spec: present } = inEffect(history.revisions).at(-1) ?? {};
  const anticipated = withAnticipated(declaration, statement, present);
  const next = { ...history, declaration: withDeployed(anticipated, services, statement) };
  return withAdded(next, withResult(revision));
}

/** A rollback deploys the commit of the revision that it restores, for another reason. */
function withRestoredCommit(origin: Origin, { revisions }: History): Origin {
  const restored = revisions.find(({ revision }) => revision === origin.restores);
  const { message: _, ...checkout } = restored?.provenance ?? {};
  return checkout.commit === undefined ? origin : { ...origin, provenance: checkout };
}

function isNews(history: History, revision: Revision, request: RevisionRequest): boolean {
  const { project, declaration, deployed, revisions, checkpoints } = history;
  const newest = inEffect(revisions).at(-1);
  if (revision.groups.length === 0) return false;
  if (newest === undefined || revision.changed.length > 0) return true;
  if (request.dividesData || checkpoints.has(newest.revision)) return true;
  if (!isSameSpec(revision.spec, contentOf(project, deployed, declaration).spec)) return true;

  // It is another attempt at a revision that has failed.
  const present = newest.changed.filter((name) => deployed.some(({ service }) => service === name));
  return newest.outcome !== undefined && present.every((name) => request.services.includes(name));
}

/** Tells whether a revision's deployment is active, or has ended without recording that. */
export function isOpen({ requested, result }: StoredRevision): boolean {
  return requested.deployment !== undefined && result === undefined;
}

/**
 * Gives the newest revision its result, and the declaration those of its services that are deployed. Only
 * a success applies the rest of its statement. Without an `ending`, it describes the progress so far.
 */
export function withEnded(history: History, ending: Ending | undefined): History {
  const { project, deployed, revisions } = history;
  const { requested, result: earlierResult } = revisions.at(-1)!;
  const { statement } = requested;
  const previous = inEffect(revisions.slice(0, -1)).at(-1);

  let declaration = withUnstated(history.declaration, previous?.spec);
  declaration = withDeployed(declaration, importServices(project, deployed), statement);
  const hasSucceeded = ending !== undefined && ending.outcome === undefined;
  if (ending && statement) {
    declaration = concluded(declaration, statement, hasSucceeded, servicesIn(project, deployed));
  }

  const left = deployed.length > 0 ? contentOf(project, deployed, declaration) : previous;
  const deviation =
    deployed.length === 0 && hasSucceeded ? undefined : left && deviationFrom(requested, left);
  const isVoid =
    !hasSucceeded &&
    !earlierResult &&
    !ending?.withData &&
    !hasLeftChange(history, requested, previous);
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
    verdicts: withNewVersions(history.verdicts, deployed, ending?.outcome !== undefined),
  };
}

/** Tells whether the deployment of a revision has changed a service, or has ended the previous one with a checkpoint. */
function hasLeftChange(
  { deployed, checkpoints }: History,
  requested: Revision,
  previous: StoredRevision | undefined,
): boolean {
  if (deployed.length === 0) return false;
  if (previous === undefined || checkpoints.has(previous.revision)) return true;

  const outstanding = changedServices(requested.groups, deployed);
  const differing = changedServices(previous.groups, deployed);
  const isDeployed = (name: string): boolean => deployed.some(({ service }) => service === name);
  return (
    requested.changed.some((name) => !outstanding.includes(name)) || differing.some(isDeployed)
  );
}

/** Fails the newest revision if a rollout that its deployment did not wait for was reverted afterwards. */
export function withLateReverts(history: History): History {
  const { revisions, deployed, reverted, verdicts, checkpoints } = history;
  const newest = revisions.at(-1);
  if (!newest?.result || newest.result.isVoid || checkpoints.has(newest.revision)) return history;

  const isUndone = (group: UnitGroup): boolean =>
    reverted.has(group.name) &&
    newest.changed.includes(group.service) &&
    verdicts.get(versionId(group))?.verdict !== "good" &&
    deployed.some((now) => now.name === group.name && versionId(now) !== versionId(group));
  // The revert may have begun before the deployment ended.
  const { groups } = newest.outcome === undefined ? newest.requested : newest;
  if (!groups.some(isUndone)) return history;

  const { at: _at, deviation: _deviation, outcome = "failed", ...ending } = newest.result;
  return withEnded(history, { ...ending, outcome });
}

/** Returns the revision that each deployed group runs: the newest that asks for its version. */
export function runningOf({ record, revisions, deployed }: History): Running {
  const asOf = record.revision ?? 0;
  const byVersion = new Map<string, number>();
  for (const { revision, requested } of inEffect(revisions)) {
    for (const group of requested.groups) byVersion.set(versionId(group), revision);
  }
  const entries = deployed.map((group) => [group.name, byVersion.get(versionId(group)) ?? asOf]);
  return { asOf, groups: Object.fromEntries(entries) };
}
