import type { Warning } from "@flotilla/client";
import { harmless, isActiveDeployment } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import {
  type AmendedRevision,
  changedServices,
  deployedGroups,
  importServices,
  isFit,
  lastGoodState,
  type Projects,
  type StoredRevision,
  type UnitGroup,
  unchangedGroups,
} from "../../projects/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { type OpenFailures, UNKNOWN_SERVICES } from "../queue/open-failures.js";
import { refuseMissing } from "./missing-parts.js";

interface Source
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {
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
 * is the newest successful revision that differs from the deployed one. Either way, each service
 * that the rollback gives another version gets a good one.
 */
export async function defaultRevision(
  project: string,
  leftAlone: LeftAlone,
  source: Source,
): Promise<ChosenRevision> {
  const known = await source.revisions.known(project);
  const deployed = deployedGroups(project, source);
  const differing = differingRevisions(known, deployed, leftAlone);
  const staying = (revision: StoredRevision): string[] => [
    ...leftAlone(revision),
    ...unchangedGroups(revision.groups, deployed).map(({ service }) => service),
  ];
  const previous = differing.findLast((revision) => isFit(revision, known, staying(revision)));

  const failed = failedServices(source.deployments.openFailures(project), known);
  if (failed.length > 0) {
    const lastGood = undoingState(project, known, failed, staying, source.deployments);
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
  const failed = failedServices(deployments.openFailures(project), known);
  if (failed.length === 0) return undefined;
  const deployed = known.at(-1)?.groups ?? [];
  const staying = ({ groups }: StoredRevision): string[] =>
    unchangedGroups(groups, deployed).map(({ service }) => service);
  return undoingState(project, known, failed, staying, deployments);
}

/**
 * Returns the last good state. A service may keep a version that is not good, unless it has
 * `failed`. If it has no better version, even such a service keeps a bad one.
 */
function undoingState(
  project: string,
  known: readonly StoredRevision[],
  failed: readonly string[],
  staying: LeftAlone,
  deployments: DeploymentLog,
): AmendedRevision | undefined {
  const needsNoVerdict = (revision: StoredRevision): string[] => {
    // The group of a pod has several services.
    const hasFailedService = (group: UnitGroup): boolean =>
      importServices(project, [group]).some(({ spec }) => failed.includes(spec.service));
    const toRepair = revision.groups.filter(hasFailedService).map(({ service }) => service);
    return staying(revision).filter((service) => !toRepair.includes(service));
  };
  const withBad = (revision: StoredRevision): string[] => [
    ...needsNoVerdict(revision),
    ...staying(revision).filter((service) => revision.bad?.includes(service)),
  ];

  const finished = finishedRevisions(project, known, deployments);
  return (
    lastGoodState(project, finished, needsNoVerdict) ?? lastGoodState(project, finished, withBad)
  );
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

/** Lists the services with an open failure, without those whose unawaited version is good. */
function failedServices(failures: OpenFailures, known: readonly StoredRevision[]): string[] {
  const requested = known.filter(({ cause }) => cause !== "found");
  return [...failures.keys()].filter((service) => {
    if (failures.get(service) !== "unawaited") return true;
    const lastChange = requested.findLast(({ changed }) => changed.includes(service));
    return lastChange?.unconfirmed?.includes(service) === true;
  });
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
