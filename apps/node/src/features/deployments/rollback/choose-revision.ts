import type { Warning } from "@flotilla/client";
import { harmless, isActiveDeployment } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import type { Projects } from "../../projects/index.js";
import {
  type AmendedRevision,
  changedServices,
  deployedGroups,
  hasWorked,
  importServices,
  lastGoodState,
  type StoredRevision,
  type UnitGroup,
} from "../../projects/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { type OpenFailures, UNKNOWN_SERVICES } from "../queue/open-failures.js";
import type { FailureKind } from "../records.js";
import { refuseMissing } from "./missing-parts.js";
import { type WorkingGroupsOptions, workingGroups } from "./working-groups.js";

interface Source extends WorkingGroupsOptions, Pick<Projects, "revisions"> {
  readonly deployments: DeploymentLog;
}

/** The state that a rollback restores. */
export interface ChosenRevision extends AmendedRevision {
  /** The warning to give if the project has this state already. */
  readonly ifUnchanged?: Warning;
}

/** Lists the services that the rollback to a revision would not change. */
type LeftAlone = (revision: StoredRevision) => readonly string[];

/** Returns the revision with this number. Throws NodeError if it is not kept. */
export async function findRevision(
  project: string,
  number: number,
  { revisions }: Pick<Source, "revisions">,
): Promise<StoredRevision> {
  const found = (await revisions.known(project)).find(({ revision }) => revision === number);
  if (found !== undefined) return found;
  throw noRevision(project, `no revision ${number}`);
}

/**
 * Returns the state that a rollback without a number restores. Throws NodeError if there is none.
 *
 * After a failed `up`, that is the last good state, even if the project still has it. Otherwise it
 * is the newest revision that has worked and differs from the deployed one.
 */
export async function defaultRevision(
  project: string,
  leftAlone: LeftAlone,
  source: Source,
): Promise<ChosenRevision> {
  const known = await source.revisions.known(project);
  const deployed = deployedGroups(project, source);
  const differing = differingRevisions(known, deployed, leftAlone);
  const previous = differing.findLast(({ revision }) => hasWorked(revision, known));

  // If the deployed version itself is broken, the user wants the one before it.
  const failures = actualFailures(source.deployments.openFailures(project), known);
  const repaired = previous ? servicesRepairedBy(previous, project, source) : [];
  const isDeployedVersionBad =
    failures.every(([, kind]) => kind === "broken") &&
    failures.some(([service]) => repaired.includes(service));

  if (failures.length > 0 && !isDeployedVersionBad) {
    const lastGood = lastGoodState(project, finishedRevisions(project, known, source.deployments));
    const failed = failures.map(([service]) => service);
    const further = previous && hasAllParts(project, previous, source) ? previous : undefined;
    if (lastGood) return { ...lastGood, ifUnchanged: nothingToUndo(project, failed, further) };
  } else if (previous !== undefined) return previous;

  if (differing.length === 0) throw noRevision(project, "no earlier revision");
  const message = `project ${project} has no earlier revision that is known to have worked`;
  throw new NodeError("project-conflict", message, {
    hint: "flotilla compose history lists the revisions, and rollback REVISION restores any of them",
  });
}

/** Returns the last good state if an `up` has failed since. */
export function stateBeforeFailure(
  project: string,
  known: readonly StoredRevision[],
  deployments: DeploymentLog,
): StoredRevision | undefined {
  if (actualFailures(deployments.openFailures(project), known).length === 0) return undefined;
  return lastGoodState(project, finishedRevisions(project, known, deployments));
}

/** Tells whether the images, secrets and volumes of a revision still exist. */
function hasAllParts(project: string, revision: StoredRevision, source: Source): boolean {
  try {
    refuseMissing(project, revision, revision.groups, false, source);
    return true;
  } catch (error) {
    if (!NodeError.is(error)) throw error;
    return false;
  }
}

/** Explains why a rollback changes nothing, and how to restore the previous revision. */
function nothingToUndo(
  project: string,
  failed: readonly string[],
  previous: StoredRevision | undefined,
): Warning {
  const named = failed.filter((service) => service !== UNKNOWN_SERVICES);
  const failure = named.length > 0 ? `the failed up of ${named.join(", ")}` : "a failed up";
  const warning = harmless(
    `warning: this rollback undoes only ${failure}, which has left no change`,
  );
  if (previous === undefined) return warning;
  return harmless(
    `${warning}; to go further back, run flotilla compose -p ${project} rollback ${previous.revision}`,
  );
}

/** Lists the open failures, without those of unawaited versions that have come up. */
function actualFailures(
  failures: OpenFailures,
  known: readonly StoredRevision[],
): [string, FailureKind][] {
  const requested = known.filter(({ cause }) => cause !== "found");
  return [...failures].filter(([service, kind]) => {
    if (kind !== "unawaited") return true;
    const lastChange = requested.findLast(({ changed }) => changed.includes(service));
    return lastChange?.unconfirmed?.includes(service) === true;
  });
}

/** Returns the services that do not work now, and that restoring a revision would change. */
function servicesRepairedBy(revision: StoredRevision, project: string, source: Source): string[] {
  const deployed = deployedGroups(project, source);
  const changed = changedServices(deployed, revision.groups);
  const working = workingGroups(project, source, Date.now()).map(({ service }) => service);
  const repaired = deployed.filter(
    ({ service }) => changed.includes(service) && !working.includes(service),
  );
  // The group of a pod has several services.
  return importServices(project, repaired).map(({ spec }) => spec.service);
}

/** Leaves out the revision of a running deployment, which the rollback is about to cancel. */
function finishedRevisions(
  project: string,
  known: readonly StoredRevision[],
  deployments: DeploymentLog,
): StoredRevision[] {
  const active = deployments.list(project).find(({ record }) => isActiveDeployment(record));
  const firstUnfinished = active?.record.revision ?? Number.POSITIVE_INFINITY;
  return known.filter(({ revision }) => revision < firstUnfinished);
}

/** Returns the revisions whose rollback would do more than bring removed containers back. */
function differingRevisions(
  known: readonly StoredRevision[],
  deployed: readonly UnitGroup[],
  leftAlone: LeftAlone,
): StoredRevision[] {
  const requested = withRemoved(deployed, known);
  return known.filter((revision) => {
    const ignored = leftAlone(revision);
    const differsFrom = (groups: readonly UnitGroup[]): boolean =>
      changedServices(groups, revision.groups).some((service) => !ignored.includes(service));
    return differsFrom(deployed) && differsFrom(requested);
  });
}

/** Adds the services that were asked for and have lost their containers since, unless all have. */
function withRemoved(
  deployed: readonly UnitGroup[],
  known: readonly StoredRevision[],
): readonly UnitGroup[] {
  const { groups = [] } = known.findLast(({ cause }) => cause !== "found") ?? {};
  const removed = groups.filter(
    ({ service }) => !deployed.some((group) => group.service === service),
  );
  return deployed.length === 0 ? [] : [...deployed, ...removed];
}

function noRevision(project: string, problem: string): NodeError {
  return new NodeError("project-conflict", `project ${project} has ${problem}`, {
    hint: "flotilla compose history lists the revisions that are kept",
  });
}
