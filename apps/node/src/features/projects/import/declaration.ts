/** Builds the declaration of a project that has none, or whose settings are in its own record. */
import { isDeepStrictEqual } from "node:util";
import { importServices } from "../declaration/from-units.js";
import { type Declaration, deployedUnit } from "../declaration/records.js";
import { isSamePolicy, settingsOf } from "../declaration/settings.js";
import { NOTHING_DECLARED, withDeployed, withOnly } from "../declaration/transitions.js";
import type { ProjectRecord } from "../records.js";
import { deployedGroups, type StateSource } from "../revisions/deployed-state.js";
import type { StoredRevision } from "../revisions/records.js";
import { oldFieldsOf } from "./old-records.js";

/** Returns the declaration of a project without a readable record. It has only the services with units. */
export function declarationOfUnits(project: string, source: StateSource): Declaration {
  const services = importServices(project, deployedGroups(project, source));
  const declaration = withDeployed(NOTHING_DECLARED, services);
  const record = source.ownership.project(project);
  return record ? withRecordSettings(declaration, record, NOTHING_DECLARED) : declaration;
}

/** Applies revisions that a declaration has missed, oldest first. */
export function withRevisions(
  project: string,
  known: Declaration,
  missed: readonly StoredRevision[],
): Declaration {
  let declaration = known;
  for (const { groups, spec } of missed) {
    declaration = withOnly(declaration, importServices(project, groups));
    if (spec) declaration = { ...declaration, applied: spec };
  }
  return declaration;
}

/** Takes over the settings in a project's record. Those that differ from the `stored` ones are newer. */
export function withRecordSettings(
  known: Declaration,
  record: ProjectRecord,
  stored: Declaration,
): Declaration {
  const { services: theirs = {}, checkpointPolicy } = oldFieldsOf(record);
  const ours = settingsOf(stored.applied);
  const services = known.applied.services.map((one) => {
    const unit = deployedUnit(one);
    const settings = theirs[unit];
    const isNewer = settings && !isDeepStrictEqual(settings, ours.services[unit]);
    return isNewer ? { ...one, settings } : one;
  });
  const isTheirs = checkpointPolicy && !isSamePolicy(checkpointPolicy, ours.checkpoints);
  const checkpoints = isTheirs ? checkpointPolicy : known.applied.checkpoints;
  return { ...known, applied: { ...known.applied, services, checkpoints } };
}
