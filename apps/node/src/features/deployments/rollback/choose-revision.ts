import { isOneOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import type { Projects } from "../../projects/index.js";
import {
  changedServices,
  deployedGroups,
  hasWorked,
  type StoredRevision,
  type UnitGroup,
} from "../../projects/index.js";
import { FORCED } from "../plan/compare-service.js";
import type { DeploymentLog } from "../queue/deployment-log.js";

interface Source
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {
  readonly deployments: DeploymentLog;
}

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
 * Returns the newest revision that has worked, and differs from the last declaration that was asked for.
 * Throws NodeError if there is none. `leftAlone` lists the services that its rollback would not change.
 */
export async function previousRevision(
  project: string,
  leftAlone: (revision: StoredRevision) => readonly string[],
  source: Source,
): Promise<StoredRevision> {
  const known = await source.revisions.known(project);
  const deployed = deployedGroups(project, source);
  const states = [deployed, withRemoved(deployed, known)];
  const differs = (revision: StoredRevision): boolean => {
    const alone = leftAlone(revision);
    return states.every((groups) =>
      changedServices(groups, revision.groups).some((service) => !alone.includes(service)),
    );
  };
  const failed = await failedChange(project, source);
  // The request of a failed `up` differs from all revisions before it, even if it has changed nothing.
  const chosen = known.findLast(
    (one) => hasWorked(one.revision, known) && (failed ? one.revision < failed : differs(one)),
  );
  if (chosen !== undefined) return chosen;
  if (!known.some(differs)) throw noRevision(project, "no earlier revision");
  const message = `project ${project} has no earlier revision that is known to have worked`;
  throw new NodeError("project-conflict", message, {
    hint: "flotilla compose history lists the revisions, and rollback REVISION restores any of them",
  });
}

/** Adds the services that were asked for and have lost their containers since, unless all have. */
function withRemoved(
  deployed: readonly UnitGroup[],
  known: readonly StoredRevision[],
): readonly UnitGroup[] {
  const { groups = [] } = known.findLast(({ cause }) => cause !== "found") ?? {};
  const removed = groups.filter(({ service }) => !deployed.some((one) => one.service === service));
  return deployed.length === 0 ? [] : [...deployed, ...removed];
}

/** If the last `up` asked for a change and has not succeeded, returns the number of its revision. */
async function failedChange(project: string, { deployments }: Source): Promise<number | undefined> {
  const failed = deployments.failedUp(project);
  if (failed === undefined) return undefined;
  // One that has failed in its client has no program.
  const { services } = (await deployments.program(failed))?.plan ?? {};
  const isRepetition = services?.every(
    ({ action, changed }) => isOneOf(action, ["none", "start", "restart"]) || changed[0] === FORCED,
  );
  return isRepetition ? undefined : (failed.record.revision ?? Number.POSITIVE_INFINITY);
}

function noRevision(project: string, problem: string): NodeError {
  return new NodeError("project-conflict", `project ${project} has ${problem}`, {
    hint: "flotilla compose history lists the revisions that are kept",
  });
}
