/** The change of a project's history when an `up` or a rollback is accepted. */
import { importServices } from "../declaration/from-units.js";
import type { Declaration, Statement } from "../declaration/records.js";
import { isSameSpec } from "../declaration/settings.js";
import { declarationAfter } from "../declaration/statement.js";
import { withAnticipated, withDeployed } from "../declaration/transitions.js";
import { contentOf, inEffect, withResult } from "./content.js";
import { changedServices, type UnitGroup } from "./deployed-state.js";
import { type History, nextNumber, withAdded } from "./history.js";
import type { Origin, Revision } from "./records.js";
import { fitsInStore } from "./revision-store.js";

/** An `up` or a rollback that has passed every check. */
export interface RevisionRequest {
  /** The ID of its deployment. */
  readonly deployment: string;
  readonly origin: Origin;
  /** All groups that the project has if it succeeds. */
  readonly groups: readonly UnitGroup[];
  /** The settings that it has besides its unit files. */
  readonly statement: Statement;
  /** The services that it deploys, whether or not they change. */
  readonly services: readonly string[];
  /** It takes a checkpoint or restores one. The same services with other data are another revision. */
  readonly dividesData: boolean;
}

/** Adds the revision of a request. It has no result until `withEnded` gives it one. */
export function withAccepted(history: History, request: RevisionRequest): History {
  const { project, deployed } = history;
  const { deployment, origin, groups, statement } = request;
  const afterSuccess = declarationAfter(statement, importServices(project, groups), history);
  const revision: Revision = {
    revision: nextNumber(history),
    ...withRestoredCommit(origin, history),
    deployment,
    statement,
    changed: changedServices(deployed, groups),
    ...contentOf(project, groups, afterSuccess),
  };

  // Only a revision keeps the statement until the deployment ends. Without one, it applies at once.
  if (!needsRevision(history, revision, request) || !fitsInStore(revision)) {
    return { ...history, declaration: afterSuccess };
  }
  const declaration = declarationWhileDeploying(history, request);
  return withAdded({ ...history, declaration }, withResult(revision));
}

/** Gives a rollback the commit of the revision that it restores, but not its message. */
function withRestoredCommit(origin: Origin, { revisions }: History): Origin {
  const restored = revisions.find(({ revision }) => revision === origin.restores);
  const { message: _, ...checkout } = restored?.provenance ?? {};
  return checkout.commit === undefined ? origin : { ...origin, provenance: checkout };
}

/** Tells whether a request becomes a revision, or only continues the newest one. */
function needsRevision(history: History, revision: Revision, request: RevisionRequest): boolean {
  const { project, declaration, deployed, revisions, checkpoints } = history;
  const newest = inEffect(revisions).at(-1);
  // A rollback could restore nothing from a revision without services.
  if (revision.groups.length === 0) return false;
  if (newest === undefined || revision.changed.length > 0) return true;

  // A checkpoint has the data with which its revision has ended.
  if (request.dividesData || checkpoints.has(newest.revision)) return true;

  const presentSettings = contentOf(project, deployed, declaration).spec;
  if (!isSameSpec(revision.spec, presentSettings)) return true;

  // A new attempt at all deployed changes of a failed revision needs a result of its own.
  const isDeployed = (name: string): boolean => deployed.some(({ service }) => service === name);
  const hasFailed = newest.outcome !== undefined;
  const keptChanges = newest.changed.filter(isDeployed);
  return hasFailed && keptChanges.every((name) => request.services.includes(name));
}

/** Declares a request's new services at once. The others keep their definitions until the deployment ends. */
function declarationWhileDeploying(
  { project, declaration, deployed, revisions }: History,
  { groups, statement }: RevisionRequest,
): Declaration {
  const declared = new Set(declaration.applied.services.map(({ service }) => service));
  const added = importServices(project, groups).filter(({ spec }) => !declared.has(spec.service));
  const anticipated = withAnticipated(declaration, statement, inEffect(revisions).at(-1)?.spec);
  return withDeployed(anticipated, [...importServices(project, deployed), ...added], statement);
}
